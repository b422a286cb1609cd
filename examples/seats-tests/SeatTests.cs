using FsCheck;
using FsCheck.Fluent;
using FsCheck.Xunit;
using RaftSim.Runtime;
using RaftSim.Testing;
using Xunit;

public sealed class SeatTests
{
    private static readonly Gen<int> _seats = Gen.Choose(1, 3);
    private static readonly Gen<string> _customers = Gen.Elements("c1", "c2");

    [Property(MaxTest = 20)]
    public Property Each_call_counts_once_and_no_paid_seat_expires() => NewTest(FaultTarget.Simulator).ToProperty();

    [Property(MaxTest = 1)]
    public Property The_same_holds_on_DotNext_nodes() => NewTest(FaultTarget.DotNext(TestTransports.Tcp)).ToProperty();

    [Fact]
    public async Task The_reaper_frees_an_unpaid_seat()
    {
        await using LocalCluster cluster = new(new LocalClusterOptions { Servers = 1, StateMachine = _ => new SeatMachine() });
        await cluster.StartAsync();
        LocalServer server = await cluster.WaitForLeaderAsync();
        IRaftClient<SeatMachine> seats = new RaftClient(server).For(new SeatMachine());
        var held = await seats.ApplyWithIndexAsync(new Hold(7, "c1"));
        Reaper reaper = new(seats, TimeProvider.System) { Interval = TimeSpan.FromMilliseconds(1) };
        using CancellationTokenSource stop = new(TimeSpan.FromMinutes(1));

        Task job = reaper.RunAsync(new Tenure(server, fencingNumber: 1, stop.Token), stop.Token);
        var expired = await seats.WatchAsync<Expire>(held.Index, stop.Token).FirstAsync();
        stop.Cancel();

        Assert.Equal([new Expire(7, held.Index.Value)], expired.Events);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => job);
    }

    private static FaultTest<SeatMachine> NewTest(FaultTarget target) =>
        new FaultTest<SeatMachine>(() => new SeatMachine()) { Target = target }
            .WithCommands(_seats.Zip(_customers, (seat, customer) => new Hold(seat, customer)))
            .WithCommands(_seats.Zip(_customers, (seat, customer) => new Pay(seat, customer)))
            .WithCommands(_seats.Zip(_customers, (seat, customer) => new Release(seat, customer)))
            .WithQueries(Gen.Constant(new ListReservations()))
            .WithClient(client => new Shop(client), (shop, command) => shop.SendAsync(command))
            .WithLeaderJob(client => new Reaper(client.Raft, client.Time) { Interval = TimeSpan.FromMilliseconds(100) })
            .WithFinalCheck((_, log) => AssertNoPaidSeatExpires(log.Where(one => one.Result).Select(one => one.Command)));

    private static void AssertNoPaidSeatExpires(IEnumerable<SeatCommand> changes)
    {
        Dictionary<int, SeatCommand> previous = [];
        foreach (SeatCommand change in changes)
        {
            Assert.False(change is Expire && previous[change.Seat] is Pay, $"seat {change.Seat} was paid, but has expired");
            previous[change.Seat] = change;
        }
    }

    // Calls the client code, every other time with an idempotency key.
    private sealed class Shop(FaultClient<SeatMachine> client)
    {
        private readonly BoxOffice _office = new(client.Raft, client.Session, client.Time);
        private int _calls;

        public Task<bool> SendAsync(SeatCommand command) =>
            _office.SendAsync(command, ++_calls % 2 == 0 ? null : new($"{client.Number}\n{_calls}"));
    }
}
