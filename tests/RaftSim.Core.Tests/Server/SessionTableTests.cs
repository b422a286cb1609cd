using FsCheck;
using FsCheck.Fluent;
using RaftSim.Server;
using RaftSim.Wire;

namespace RaftSim.Core.Tests.Server;

/// <summary>Client sessions as replicated state. Source: dissertation §6.3.</summary>
public sealed class SessionTableTests
{
    private static readonly Duration _minute = Duration.Seconds(60);
    private readonly SessionTable _table = new();

    [Fact]
    public void A_repeated_sequence_number_gets_the_cached_result()
    {
        Open(5);
        Assert.Null(Propose(6, 5, number: 1));
        Answer(6, 5, 1, 42);

        ApplyResult again = Propose(9, 5, number: 1)!.Value;

        Assert.Equal((ApplyOutcome.Repeated, new LogIndex(6), (byte)42), (again.Outcome, again.RepeatOf, again.Result.Span[0]));
    }

    [Fact]
    public void Numbers_may_come_in_any_order()
    {
        Open(5);
        foreach (ulong number in (ulong[])[3, 1, 2])
        {
            Assert.Null(Propose(5 + number, 5, number, oldest: 1));
            Answer(5 + number, 5, number, (byte)number);
        }

        foreach (ulong number in (ulong[])[1, 2, 3])
        {
            Assert.Equal(number, Propose(20 + number, 5, number, oldest: 1)!.Value.Result.Span[0]);
        }
    }

    [Fact]
    public void An_acknowledged_number_is_forgotten_and_never_applied_again()
    {
        Open(5);
        Assert.Null(Propose(6, 5, number: 1));
        Answer(6, 5, 1, 1);
        Assert.Null(Propose(7, 5, number: 3, oldest: 3));
        Answer(7, 5, 3, 3);

        Assert.Equal(ApplyOutcome.Forgotten, Propose(8, 5, number: 1, oldest: 1)!.Value.Outcome);
        Assert.Equal(ApplyOutcome.Forgotten, Propose(9, 5, number: 2, oldest: 1)!.Value.Outcome);
        Assert.Equal(ApplyOutcome.Repeated, Propose(10, 5, number: 3, oldest: 1)!.Value.Outcome);
        Assert.Single(_table.Capture()[0].Results);
    }

    [Fact]
    public void A_session_that_is_not_open_applies_nothing()
    {
        Open(5);
        Open(6);
        Assert.Null(Propose(7, 5, number: 1));
        Answer(7, 5, 1, 1);
        Assert.Null(Propose(8, 6, number: 1));
        Answer(8, 6, 1, 2);

        Assert.Equal(ApplyOutcome.Applied, Take(9, SessionVerb.Close, 5, Duration.Zero)!.Value.Outcome);

        Assert.Equal(ApplyOutcome.SessionNotOpen, Propose(10, 5, number: 1)!.Value.Outcome);
        Assert.Equal(ApplyOutcome.SessionNotOpen, Propose(11, 99, number: 1)!.Value.Outcome);
        Assert.Equal(ApplyOutcome.SessionNotOpen, Take(12, SessionVerb.Close, 5, Duration.Zero)!.Value.Outcome);
        Assert.Equal(ApplyOutcome.Repeated, Propose(13, 6, number: 1)!.Value.Outcome);
    }

    [Fact]
    public void A_session_expires_after_a_lifetime_without_use()
    {
        Open(5);
        Open(6);
        Assert.Null(Propose(7, 5, number: 1, time: _minute));
        Answer(7, 5, 1, 1);
        Assert.Equal(ApplyOutcome.Repeated, Propose(8, 5, number: 1, time: _minute * 2)!.Value.Outcome);
        Assert.Equal(1, _table.Count);
        Assert.Equal(ApplyOutcome.Applied, Take(9, SessionVerb.Keep, 5, _minute * 3)!.Value.Outcome);
        Assert.Equal(
            ApplyOutcome.SessionNotOpen, Propose(10, 5, number: 2, time: (_minute * 4) + new Duration(1))!.Value.Outcome);
        Assert.Equal(0, _table.Count);
    }

    [Fact]
    public void A_keepalive_discards_acknowledged_results()
    {
        Open(5);
        Assert.Null(Propose(6, 5, number: 1));
        Answer(6, 5, 1, 1);
        _table.Apply(new(7), new SessionUse(SessionVerb.Keep, new(new(5), 0, 2), Duration.Zero, Duration.Zero));
        Assert.Empty(_table.Capture()[0].Results);
        Assert.Equal(ApplyOutcome.Forgotten, Propose(8, 5, number: 1)!.Value.Outcome);
    }

    [Fact]
    public void Results_over_the_size_limit_are_evicted_oldest_first()
    {
        Open(5);
        for (ulong number = 1; number <= 4; number++)
        {
            Assert.Null(Propose(5 + number, 5, number, oldest: 1));
            int bytes = (Limits.SessionAnswerBytesMax / 2) + (number == 4 ? 1 << 21 : 0);
            _table.CacheResult(new(5 + number), new(new(5), number, 1), new byte[bytes]);
            Assert.Equal(Math.Min(number, number == 4 ? 1UL : 2UL), (ulong)_table.Capture()[0].Results.Count);
        }

        Assert.Equal(ApplyOutcome.Forgotten, Propose(20, 5, number: 3, oldest: 1)!.Value.Outcome);
        Assert.Equal(ApplyOutcome.Repeated, Propose(21, 5, number: 4, oldest: 1)!.Value.Outcome);
    }

    // Evicting a result retires only its own sequence number, also after a snapshot. An entry of version 0.1.0 retires the
    // lower ones, too, as it did when that version applied it.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_evicted_result_leaves_lower_sequence_numbers_usable(bool isOfOlderVersion)
    {
        Open(5);
        foreach (ulong number in (ulong[])[2, 3])
        {
            Assert.Null(Propose(5 + number, 5, number, oldest: 1));
            _table.CacheResult(new(5 + number), new(new(5), number, 1), new byte[600_000], isOfOlderVersion);
        }

        _table.Restore([SessionMap.Decode(SessionMap.Encode(_table.Capture()[0]))]);
        Assert.Equal(ApplyOutcome.Forgotten, Propose(9, 5, number: 2, oldest: 1)?.Outcome);
        Assert.Equal(ApplyOutcome.Repeated, Propose(10, 5, number: 3, oldest: 1)?.Outcome);
        Assert.Equal(isOfOlderVersion ? ApplyOutcome.Forgotten : null, Propose(11, 5, number: 1, oldest: 1)?.Outcome);
    }

    // A command that version 0.1.0 wrote, which has no field for the rule, keeps the rule of that version.
    [Fact]
    public void An_entry_without_an_eviction_rule_also_evicts_lower_sequence_numbers() =>
        Assert.True(
            SessionMap.From(new RaftSim.Wire.Proto.SessionCommand { Verb = (uint)SessionVerb.Propose }).EvictsLowerNumbers);

    [Fact]
    public void Too_many_sessions_are_refused()
    {
        for (ulong i = 1; i <= Limits.SessionsMax; i++)
        {
            Assert.Equal(ApplyOutcome.Applied, Open(i).Outcome);
        }

        Assert.Equal(ApplyOutcome.TooManySessions, Open(20_000).Outcome);
        Assert.Equal(Limits.SessionsMax, _table.Count);
        Assert.Equal(ApplyOutcome.Applied, Open(20_001, _minute + new Duration(1)).Outcome);
        Assert.Equal(1, _table.Count);
    }

    [Fact]
    public void The_table_agrees_with_a_search_of_the_full_history() => Prop.ForAll(
        ArbMap.Default.ArbFor<byte[]>(),
        draws =>
        {
            SessionTable table = new();
            List<(ulong Index, SessionUse Use)> past = [];
            Duration time = Duration.Zero;
            for (ulong index = 1; index + 3 < (ulong)draws.Length; index++)
            {
                byte a = draws[index], b = draws[index + 1], c = draws[index + 2];
                time += Duration.Milliseconds(c * 3);
                ulong number = (b & 7U) + 1;
                SessionUse use = new(
                    (a & 7) switch
                    {
                        0 => SessionVerb.Open,
                        1 => SessionVerb.Keep,
                        2 => SessionVerb.Close,
                        _ => SessionVerb.Propose,
                    },
                    new(new((ulong)(a >> 3) + 1), number, 1 + ((number - 1) * (uint)(c & 3) / 3)),
                    Duration.Seconds(1 + (b & 1)),
                    time);
                ApplyResult? result = table.Apply(new(index), use);
                if (result is null)
                {
                    table.CacheResult(new(index), use.Target, default);
                }

                past.Add((index, use));
                if (ExpectedOutcome(past, out ulong repeatOf) is var expected
                    && (expected, repeatOf) != (result?.Outcome ?? ApplyOutcome.Applied, result?.RepeatOf.Value ?? 0))
                {
                    return false;
                }

                // The results must be the same after a snapshot and restore.
                SessionTable restored = new();
                restored.Restore(table.Capture());
                table = (c & 16) == 0 ? table : restored;
            }

            return true;
        }).Check(Config.QuickThrowOnFailure.WithQuietOnSuccess(true).WithMaxTest(2_000).WithReplay(5, 11).WithEndSize(200));

    // Derives the outcome of the last entry from the entries before it alone.
    private static ApplyOutcome ExpectedOutcome(List<(ulong Index, SessionUse Use)> past, out ulong repeatOf)
    {
        repeatOf = 0;
        (ulong last, SessionUse lastUse) = past[^1];
        if (lastUse.Verb == SessionVerb.Open)
        {
            return ApplyOutcome.Applied;
        }

        LogIndex id = lastUse.Target.Session;
        Duration? lifetime = null, usedAt = null;
        ulong oldest = 1;
        Dictionary<ulong, ulong> appliedAt = [];
        foreach ((ulong index, SessionUse use) in past)
        {
            if (use.Verb == SessionVerb.Open && index == id.Value)
            {
                lifetime = use.Lifetime;
                usedAt = use.ClusterTime;
            }

            bool isOpen = usedAt is { } used && use.ClusterTime <= used + lifetime!.Value;
            if (use.Verb == SessionVerb.Open || use.Target.Session != id)
            {
                // An expired session stays expired.
                usedAt = isOpen ? usedAt : null;
                continue;
            }

            if (!isOpen)
            {
                usedAt = null;
                if (index == last)
                {
                    return ApplyOutcome.SessionNotOpen;
                }

                continue;
            }

            usedAt = use.Verb == SessionVerb.Close ? null : use.ClusterTime;
            oldest = Math.Max(oldest, use.Target.OldestOpen);
            if (use.Verb == SessionVerb.Propose)
            {
                if (index == last && use.Target.Number < oldest)
                {
                    return ApplyOutcome.Forgotten;
                }

                if (index == last && appliedAt.TryGetValue(use.Target.Number, out repeatOf))
                {
                    return ApplyOutcome.Repeated;
                }

                if (use.Target.Number >= oldest)
                {
                    appliedAt.TryAdd(use.Target.Number, index);
                }
            }
        }

        return ApplyOutcome.Applied;
    }

    private ApplyResult Open(ulong index, Duration time = default) =>
        _table.Apply(new(index), new SessionUse(SessionVerb.Open, default, _minute, time))!.Value;

    private ApplyResult? Propose(ulong index, ulong session, ulong number, ulong? oldest = null, Duration time = default) =>
        _table.Apply(new(index), new SessionUse(
            SessionVerb.Propose, new(new(session), number, oldest ?? number), Duration.Zero, time));

    private ApplyResult? Take(ulong index, SessionVerb verb, ulong session, Duration time) =>
        _table.Apply(new(index), new SessionUse(verb, new(new(session), 0, 0), Duration.Zero, time));

    private void Answer(ulong index, ulong session, ulong number, byte result) =>
        _table.CacheResult(new(index), new(new(session), number, number), new[] { result });
}
