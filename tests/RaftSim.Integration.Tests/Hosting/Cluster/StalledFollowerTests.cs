using RaftSim.Autopilot;
using RaftSim.Integration.Tests.Faults;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests the health of a real follower that reports its stats, but receives no entries.</summary>
public sealed class StalledFollowerTests
{
    private const int Servers = 3;

    private readonly NumberedNetwork _network = new();

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_follower_that_receives_no_entries_is_unhealthy_until_they_arrive(string engine)
    {
        using TempDirectory directory = new();
        await using LocalCluster cluster = await TestBed.StartAsync(
            Servers, directory.Path, stateMachine: _ => new SumMachine(), configure: Configure, engine: engine);

        // After an election, the follower is unhealthy because of its last log term. The next leader is then tested.
        (ServerId follower, ServerExplanation? why) =
            await Wait.UntilAsync(() => StallAsync(cluster), one => one.Why is not null);

        Assert.Equal(follower, why!.Id);
        Assert.False(why.Health.Healthy);
        await cluster.StabilizeAsync();
    }

    // Keeps entries from a follower until a server is reported as stalled, or the term changes.
    private async Task<(ServerId Follower, ServerExplanation? Why)> StallAsync(LocalCluster cluster)
    {
        Term term = cluster.Servers.Max(server => server.Status.Term);
        (LocalServer leader, LocalServer[] others) = await cluster.StabilizeAsync();
        for (int from = 0; from < Servers; from++)
        {
            _network[from, NumberOf(others[0].Address)].RefuseStreams();
        }

        await TestBed.AddAsync(leader, 1);
        ServerExplanation? why = null;
        await Wait.UntilAsync(async () =>
        {
            ServerReply reply = await leader.RequestAsync(new GetAutopilotExplanationRequest());
            why = (reply as AutopilotExplanationReply)?.Explanation.Servers.FirstOrDefault(
                server => server.HealthReason.EndsWith("although later entries are committed", StringComparison.Ordinal));
            return why is not null || leader.Status.Term != term;
        });
        _network.Heal();
        return (others[0].Status.Id, why);
    }

    private void Configure(RaftServerOptions options)
    {
        TestBed.KeepDeadServers(options);
        options.RequestTimeout = Duration.Seconds(2);

        // DotNext's heartbeats share the streams of its entries, so the last contact must not decide.
        options.InitialAutopilot = options.InitialAutopilot with { LastContactThreshold = Duration.Seconds(3_600) };
        _network.Attach(options);
        Func<Action<Envelope>, ITransport> connect = options.Transport!;
        int from = NumberOf(options.Address);
        options.Transport = received =>
            new BulkFilter((IStreamTransport)connect(received), to => _network[from, NumberOf(to)].IsRefusing);
    }

    private static int NumberOf(ServerAddress address) =>
        Enumerable.Range(0, Servers).Single(server => NumberedNetwork.AddressOf(server) == address);

    // Drops the bulk lane, which carries the entries of the built-in engine, where a link refuses the streams of DotNext.
    private sealed class BulkFilter(IStreamTransport inner, Func<ServerAddress, bool> isBlocked)
        : IStreamTransport, IAsyncDisposable
    {
        public bool TrySend(in Envelope envelope) =>
            (envelope.Lane == Lane.Bulk && isBlocked(envelope.ToAddress)) || inner.TrySend(envelope);

        public void TakeStreams(Action<Stream>? opened) => inner.TakeStreams(opened);

        public Task<Stream> OpenStreamAsync(ServerAddress address, CancellationToken cancellationToken = default) =>
            inner.OpenStreamAsync(address, cancellationToken);

        public ValueTask DisposeAsync() => ((IAsyncDisposable)inner).DisposeAsync();
    }
}
