using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>Tests the search for a linearization. Source: Wing and Gong, 1993; Lowe, 2017.</summary>
public sealed class HistorySearchTests
{
    private static readonly RegisterModel Register = new();

    // Models with and without IsReadOnly get the verdicts of the definition. Every second history is corrupted.
    [Theory]
    [InlineData("register")]
    [InlineData("counter")]
    [InlineData("set")]
    [InlineData("queue")]
    public void Verdicts_equal_those_of_brute_force(string name)
    {
        IntegerModel model = name switch
        {
            "register" => Register,
            "counter" => new CounterModel(),
            "set" => new SetModel(),
            _ => new QueueModel(),
        };
        int cases = Repeats.Of(quick: 2_500, full: 25_000);
        int illegal = 0;
        for (int seed = 0; seed < cases; seed++)
        {
            Prng prng = new((ulong)seed);
            bool isCorrupted = seed % 2 == 1;
            RecordedOperation<IntegerOperation>[] history = Generate(model, prng, 3 + Below(prng, 8), isCorrupted);
            HistoryVerdict expected = new(IsDecided: true, NaiveHistory.Stuck(model, history));
            Assert.True(isCorrupted || expected.IsLinearizable, $"seed {seed}: brute force rejects a legal history");
            illegal += expected.IsLinearizable ? 0 : 1;
            Assert.Equal((seed, expected), (seed, HistorySearch.Judge(model, history)));
            Assert.Equal((seed, expected), (seed, HistorySearch.Judge(new UndeclaredModel(model), history)));
        }

        // Both verdicts must occur often, or the comparison would show little.
        Assert.InRange(illegal, cases / 10, cases / 2);
    }

    [Fact]
    public void A_write_of_the_current_value_may_take_effect_later() => Assert.True(HistorySearch.Judge(
        Register,
        [new(new('w', 0, Result: 1), 0, 9), new(new('w', 1, Result: 1), 1, 9), new(new('r', 0, Result: 0), 10, 11)])
        .IsLinearizable);

    // Trying every subset of the reads would exceed the limit.
    [Theory]
    [InlineData(100L)]
    [InlineData(null)]
    public void Concurrent_reads_are_not_reordered_even_if_undeclared(long? returnedAt)
    {
        RecordedOperation<IntegerOperation>[] history =
        [
            .. Enumerable.Range(0, 40).Select(i =>
                new RecordedOperation<IntegerOperation>(new('r', i, Result: 0), i, returnedAt)),
            new(new('w', 1, Result: 1), 50, 100),
            new(new('r', 0, Result: 0), 101, 102),
        ];
        Assert.Equal(new HistoryVerdict(true, 41), HistorySearch.Judge(Register, history));
        Assert.Equal(new HistoryVerdict(true, 41), HistorySearch.Judge(new UndeclaredModel(Register), history));
    }

    [Fact]
    public void Unknown_writes_are_not_tried_in_every_order()
    {
        RecordedOperation<IntegerOperation>[] history =
        [
            .. Enumerable.Range(1, 15).Select(i => new RecordedOperation<IntegerOperation>(new('w', i), i, null)),
            new(new('r', 0, Result: -1), 50, 60),
        ];
        Assert.Equal(new HistoryVerdict(true, 15), HistorySearch.Judge(Register, history));
    }

    // The read with an unknown outcome costs no attempt.
    [Theory]
    [InlineData(1, false, 2)]
    [InlineData(2, false, 3)]
    [InlineData(3, true, 3)]
    public void A_search_is_aborted_only_if_it_needs_another_attempt(long triesMax, bool isDecided, int stuck)
    {
        RecordedOperation<IntegerOperation>[] history =
        [
            new(new('r', 0), 0, null),
            new(new('r', 0, Result: 0), 1, 2),
            new(new('r', 0, Result: 0), 3, 4),
            new(new('r', 0, Result: 1), 5, 6),
        ];
        Assert.Equal(new HistoryVerdict(isDecided, stuck), HistorySearch.Judge(Register, history, triesMax));
    }

    [Fact]
    public void The_operation_that_fits_nowhere_is_reported()
    {
        RecordedOperation<IntegerOperation>[] history =
        [
            new(new('r', 0, Result: 1, Object: "b"), 40, 50),
            new(new('w', 1, Result: 1, Object: "b"), 0, 10),
            new(new('w', 2, Result: 1, Object: "a"), 0, 10),
            new(new('w', 3, Result: 1, Object: "b"), 20, 30),
        ];
        Assert.Equal(new HistoryVerdict(true, 0), HistorySearch.Judge(Register, history));
        history[0] = history[0] with { CalledAt = 30 };
        Assert.True(HistorySearch.Judge(Register, history).IsLinearizable);
    }

    [Fact]
    public void An_unknown_outcome_counts_once_or_never()
    {
        RecordedOperation<IntegerOperation> unknown = new(new('w', 1), 10, null);
        RecordedOperation<IntegerOperation> Sees(int value, long at) => new(new('r', 0, Result: value), at, at + 1);
        RecordedOperation<IntegerOperation> write = new(new('w', 2, Result: 1), 30, 31);
        Assert.True(HistorySearch.Judge(Register, [unknown, Sees(0, 20), write, Sees(2, 40)]).IsLinearizable);
        Assert.True(HistorySearch.Judge(Register, [unknown, Sees(0, 20), write, Sees(2, 40), Sees(1, 50)]).IsLinearizable);
        Assert.Equal(new HistoryVerdict(true, 1), HistorySearch.Judge(Register, [unknown, Sees(1, 5)]));
        Assert.Equal(
            new HistoryVerdict(true, 4),
            HistorySearch.Judge(Register, [unknown, Sees(1, 20), write, Sees(2, 40), Sees(1, 50)]));
    }

    [Fact]
    public void A_response_before_its_invocation_is_refused() => Assert.Throws<ArgumentException>(
        () => HistorySearch.Judge(Register, [new(new('w', 1), 10, 9)]));

    [Fact]
    public void Ten_thousand_operations_are_placed_about_once_each()
    {
        Prng prng = new(7);
        UndeclaredModel model = new(Register);
        List<RecordedOperation<IntegerOperation>> history = [];
        int value = 0;
        for (int i = 0; i < 10_000; i++)
        {
            bool isRead = prng.Chance(1, 2);
            value = isRead ? value : i;
            IntegerOperation operation = isRead ? new('r', 0, Result: value) : new('w', i, Result: 1);
            bool isUnknown = !isRead && prng.Chance(1, 1_000);
            operation = isUnknown ? operation with { Result = null } : operation;
            history.Add(new(operation, 10 * i, isUnknown ? null : (10 * i) + 15));
        }

        Assert.True(HistorySearch.Judge(model, history).IsLinearizable);
        Assert.InRange(model.Count, 10_000, 1_000_000);
    }

    [Fact]
    public void A_search_that_would_take_too_long_is_abandoned()
    {
        HistoryVerdict verdict = HistorySearch.Judge(Register, Tangle(40));
        Assert.False(verdict.IsDecided);
        Assert.False(verdict.IsLinearizable);

        Assert.Equal(new HistoryVerdict(true, 4), HistorySearch.Judge(Register, Tangle(4)));
        Assert.False(HistorySearch.Judge(Register, Tangle(4), triesMax: 10).IsDecided);
        Assert.Throws<ArgumentOutOfRangeException>(() => HistorySearch.Judge(Register, Tangle(4), triesMax: 0));

        // Creates concurrent writes, and a read of a value that was never written.
        static RecordedOperation<IntegerOperation>[] Tangle(int writes) =>
        [
            .. Enumerable.Range(1, writes).Select(i =>
                new RecordedOperation<IntegerOperation>(new('w', i, Result: 1), i, 1_000)),
            new(new('r', 0, Result: -1), 500, 600),
        ];
    }

    private static int Below(Prng prng, ulong bound) => (int)prng.Below(bound);

    // Runs the model, and widens each operation's instant to an interval. A coarse clock makes timestamps equal.
    private static RecordedOperation<IntegerOperation>[] Generate(IntegerModel model, Prng prng, int count, bool isCorrupted)
    {
        List<RecordedOperation<IntegerOperation>> history = [];
        ulong width = 1 + prng.Below(6);
        int corrupted = isCorrupted ? Below(prng, (ulong)count) : -1;
        int state = model.Initial;
        int now = 0;
        for (int i = 0; i < count; i++)
        {
            char verb = model.Verbs[Below(prng, 3)];
            IntegerOperation operation = new(verb, Below(prng, 3), verb == 'c' ? Below(prng, 3) : 0);
            (int after, int result) = model.Apply(state, operation);
            bool isUnknown = i != corrupted && prng.Chance(1, 4);
            state = isUnknown && prng.Chance(1, 2) ? state : after;
            if (i == corrupted)
            {
                // Corrupts the result, or the state that later operations see.
                if (prng.Chance(1, 2))
                {
                    result ^= 1;
                }
                else
                {
                    state ^= 1;
                }
            }

            now += Below(prng, 3);
            long calledAt = now - Below(prng, width);
            history.Insert(Below(prng, (ulong)i + 1), isUnknown
                ? new(operation, calledAt, null)
                : new(operation with { Result = result }, calledAt, now + Below(prng, width)));
        }

        return [.. history];
    }
}
