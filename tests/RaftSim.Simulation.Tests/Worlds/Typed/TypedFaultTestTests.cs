using FsCheck;
using FsCheck.Fluent;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests the invariants, models and reports of typed fault tests.</summary>
public sealed class TypedFaultTestTests
{
    private readonly FaultTest<Cashbook> _test = new(() => new());

    [Fact]
    public void A_failure_is_reported_once_and_in_the_types()
    {
        _test.WithCommands(Gen.Constant(new Debit(7))).WithInvariant(state => state.Balance >= 0);

        string report = Assert.ThrowsAny<Exception>(() => _test.ToProperty().Check(Property.Config)).ToString();

        Assert.Equal(1, report.AsSpan().Count("""after Debit(7, ""), the invariant state => state.Balance >= 0 is false"""));
        Assert.Contains("[\n    test.Command(new Debit(7, \"\")),\n]", report, StringComparison.Ordinal);
    }

    [Fact]
    public Task An_invariant_is_checked_between_the_commands_of_one_step()
    {
        _test.WithInvariant(state => state.Balance >= 0, "solvency");

        return FailsAsync(
            "the invariant solvency is false", FaultStep.Clients([_test.Command(new Debit(1))], [_test.Command(new Credit(1))]));
    }

    [Fact]
    public async Task A_model_may_ignore_what_it_cannot_predict()
    {
        _test.WithModel(
            0L,
            (balance, booking) => (balance + booking.Amount, new Receipt(balance + booking.Amount, Index: 0)),
            (balance, _) => balance,
            sameCommandResult: (expected, actual) => expected.Balance == actual.Balance);

        await _test.RunAsync(new(3, 1, [_test.Command(new Credit(2)), _test.Query("balance")]));
        await FailsAsync(
            """expects Receipt(2, 0) for Debit(2, "") of client 1, which got Receipt(-2""", _test.Command(new Debit(2)));
    }

    [Fact]
    public async Task A_final_check_sees_the_commands_whose_clients_got_no_result()
    {
        List<Booking> applied = [];
        _test.WithFinalCheck((_, log) => applied.AddRange(log.Select(one => one.Command)));

        await _test.RunAsync(
            new(3, 1, [_test.Command(new Credit(1)).DelayRequest(2_000), _test.Command(new Credit(2)).LoseResponse()]));

        Assert.Equal([new Credit(2), new Credit(1)], applied);
        Assert.Equal(2, _test.Coverage.UnknownOutcomes);
    }

    // The results have indexes and times, the client changes its commands, and their duplicates advance the state's time.
    [Fact]
    [Extended]
    public void The_default_model_accepts_retries_that_the_state_machine_deduplicates()
    {
        _test.WithCommands(Gen.Constant(new Credit(1))).WithQueries(Gen.Elements("balance", "time"))
            .WithClient(client => client, (client, booking) => RetryWithIdAsync(client, booking, keepsId: true));

        _test.ToProperty().Explore(Repeats.Of(quick: 3, full: 200));

        int calls = _test.Coverage.CommandsApplied + _test.Coverage.Queries;
        Assert.InRange(_test.Coverage.CheckedCalls ?? 0, calls * 9 / 10, calls + _test.Coverage.UnknownOutcomes);
    }

    [Fact]
    public async Task The_default_model_finds_a_retry_with_a_new_id()
    {
        _test.WithClient(client => client, (client, booking) => RetryWithIdAsync(client, booking, keepsId: false));
        FaultStep lost = _test.Command(new Credit(5)).LoseResponse();

        await FailsAsync("If each call counts once, the state machine returns Receipt(5, ", lost);
        await _test.WithoutModel().RunAsync(new(3, 1, [lost]));
    }

    [Fact]
    public void The_default_model_accepts_a_session_that_retries_after_its_caller_has_given_up() => _test
        .WithCommands(Gen.Constant(new Credit(1)))
        .WithClient(
            client => client,
            (client, booking) => client.Session.ApplyAsync(booking).WaitAsync(TimeSpan.FromMilliseconds(50), client.Time))
        .ToProperty().Explore(Repeats.Of(quick: 3, full: 200));

    [Fact]
    public Task The_default_model_finds_a_cached_read()
    {
        long? cached = null;
        _test.WithClient(
            client => client.Raft,
            (raft, booking) => raft.ApplyAsync(booking),
            async (raft, query) => cached ??= await raft.QueryAsync(query));

        return FailsAsync("returns 5 for", _test.Query("balance"), _test.Command(new Credit(5)), _test.Query("balance"));
    }

    [Theory]
    [InlineData(RequestOutcome.Unknown, null)]
    [InlineData(RequestOutcome.Failed, "reported as not applied")]
    [InlineData(null, "the client code threw for Credit(5")]
    public Task Client_code_says_what_its_exceptions_mean(RequestOutcome? meaning, string? failure)
    {
        _test.WithClient(
            client => client.Raft,
            async (raft, booking) => throw new IOException($"{await raft.ApplyAsync(booking)}"),
            isUnknown: _ => meaning == RequestOutcome.Unknown,
            isFailed: _ => meaning == RequestOutcome.Failed);
        FaultStep[] steps = [_test.Command(new Credit(5)), _test.Query("balance")];

        return failure is null ? _test.RunAsync(new(3, 1, steps)) : FailsAsync(failure, steps);
    }

    [Fact]
    public async Task The_member_in_which_states_differ_is_named()
    {
        ulong instances = 0;
        FaultTest<Stamping> test = new(() => new(++instances));

        FaultTestException failure =
            await Assert.ThrowsAsync<FaultTestException>(() => test.RunAsync(new(3, 1, [test.Command(new Credit(1))])));

        Assert.Matches(@"State\.Receipts\.stamp\.Index is \d+ instead of \d+", failure.Message);
    }

    // The key "c" takes the place of "a", unless a snapshot was restored in between.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_query_may_return_a_dictionary_whose_order_a_restore_changes(bool hasClient)
    {
        FaultTest<Shelf> test = new(() => new());
        if (hasClient)
        {
            test.WithClient(client => client.Raft, (raft, key) => raft.ApplyAsync(key), (raft, query) => raft.QueryAsync(query));
        }

        FaultStep[] steps = [test.Command("a"), test.Command("b"), test.Command("a"), test.Command("c"), test.Query("all")];
        for (int seed = 1; seed <= Repeats.Of(quick: 2, full: 100); seed++)
        {
            await test.RunAsync(new(3, (ulong)seed, steps));
        }

        Assert.NotEqual(0, test.Coverage.Queries);
    }

    private static async Task<Receipt> RetryWithIdAsync(FaultClient<Cashbook> client, Booking booking, bool keepsId)
    {
        string id = $"{client.Number}-{client.Time.GetTimestamp()}";
        try
        {
            return await client.Raft.ApplyAsync(booking with { Id = id });
        }
        catch (RaftRequestException)
        {
            return await client.Raft.ApplyAsync(booking with { Id = keepsId ? id : $"{id} again" });
        }
    }

    private async Task FailsAsync(string message, params FaultStep[] steps)
    {
        FaultTestException failure = await Assert.ThrowsAsync<FaultTestException>(() => _test.RunAsync(new(3, 1, steps)));
        Assert.True(failure.Message.Contains(message, StringComparison.Ordinal), failure.Message);
    }

    private sealed class Stamping(ulong instance) : Cashbook
    {
        protected override Receipt Apply(Booking command, in AppliedEntry entry)
        {
            State.Receipts["stamp"] = new(0, instance);
            return base.Apply(command, entry);
        }
    }
}
