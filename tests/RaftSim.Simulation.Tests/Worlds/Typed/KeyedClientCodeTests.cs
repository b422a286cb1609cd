using FsCheck.Fluent;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests fault tests whose client code has idempotency keys.</summary>
public sealed class KeyedClientCodeTests
{
    private readonly FaultTest<Cashbook> _test = new(() => new());
    private readonly List<Booking> _applied = [];

    [Fact]
    public async Task A_lost_response_and_a_late_request_are_retried_and_applied_once()
    {
        _test.WithClient(client => client.Raft, ApplyWithKeyAsync)
            .WithFinalCheck((_, log) => _applied.AddRange(log.Select(one => one.Command)));

        await _test.RunAsync(new(3, 1,
        [
            _test.Command(new Credit(1)).LoseResponse(), _test.Command(new Credit(2)).DelayRequest(2_000), _test.Query("balance"),
        ]));

        Assert.Equal([new Credit(1), new Credit(2)], _applied);
        Assert.Equal((2, 3), (_test.Coverage.UnknownOutcomes, _test.Coverage.CheckedCalls));
    }

    [Fact]
    public void The_default_model_accepts_keys_under_all_faults()
    {
        _test.WithCommands(Gen.Constant(new Credit(1))).WithQueries(Gen.Constant("balance"))
            .WithClient(client => new Payer(client), (payer, booking) => payer.PayAsync(booking));

        _test.ToProperty().Explore(Repeats.Of(quick: 5, full: 200));

        Assert.True(_test.Coverage.CheckedCalls > 0);
    }

    // Different calls then have the same key, so only the first may count.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_model_accepts_a_call_that_repeats_an_earlier_one(bool hasOwnModel)
    {
        _test.WithCommands(Gen.Choose(1, 30).Select(amount => new Credit(amount))).WithQueries(Gen.Constant("balance"))
            .WithClient(client => client.Raft, ApplyWithKeyAsync);
        if (hasOwnModel)
        {
            _test.WithModel(
                0L,
                (balance, booking) => (balance + booking.Amount, new Receipt(balance + booking.Amount, Index: 0)),
                (balance, _) => balance,
                sameCommandResult: (expected, actual) => expected.Balance == actual.Balance);
        }

        _test.ToProperty().Explore(Repeats.Of(quick: 5, full: 200));

        Assert.True(_test.Coverage.CommandsApplied > 0);
    }

    private static Task<Receipt> ApplyWithKeyAsync(IRaftClient<Cashbook> raft, Booking booking) =>
        raft.ApplyAsync(booking, new IdempotencyKey($"{booking.Amount}"));

    private sealed class Payer(FaultClient<Cashbook> client)
    {
        private int _calls;

        public Task<Receipt> PayAsync(Booking booking) =>
            client.Raft.ApplyAsync(booking, new IdempotencyKey($"{client.Number}/{++_calls}"));
    }
}
