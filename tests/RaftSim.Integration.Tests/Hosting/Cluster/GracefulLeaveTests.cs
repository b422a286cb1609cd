using System.Collections.Concurrent;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests a server that an operator's delayed join readmits while it waits for the reply to its removal.</summary>
public sealed class GracefulLeaveTests
{
    private const int LogMemoryBytes = 4 << 20;

    private readonly LoopbackHub _hub = new();
    private readonly ConcurrentDictionary<string, Gate> _hung = new();
    private readonly ConcurrentDictionary<(ServerAddress From, ServerAddress To), Action> _deliverJoin = new();
    private volatile bool _losesReplies;

    // With a hung state machine, DotNext stores the admission but does not deliver it to the server.
    [Theory]
    [InlineData(Engines.Builtin, false)]
    [InlineData(Engines.Builtin, true)]
    [InlineData(Engines.DotNext, false)]
    [InlineData(Engines.DotNext, true)]
    public async Task It_is_removed_again_before_it_stops(string engine, bool hangs)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(3, null, null, CreateStateMachine, Configure, engine);
        (LocalServer leader, LocalServer[] followers) = await cluster.StabilizeAsync();
        LocalServer leaving = followers[0];
        ServerId id = leaving.Status.Id;
        using Gate gate = new();
        await Wait.UntilAsync(() => _deliverJoin.ContainsKey((leaving.Address, leader.Address)));
        if (hangs)
        {
            _hung[leaving.Name] = gate;
            for (int i = 0; i < 4; i++)
            {
                await TestBed.ReplyAsync<CommandReply>(leader, new ProposeRequest(new byte[LogMemoryBytes / 8]));
            }
        }

        _losesReplies = true;
        Task<ServerReply> leave = leaving.RequestAsync(new LeaveRequest());
        await Wait.UntilAsync(() => !leader.Status.Configuration.Contains(id));
        await Wait.UntilAsync(() =>
        {
            _deliverJoin[(leaving.Address, leader.Address)]();
            return leader.Status.Configuration.Contains(id);
        });
        await Wait.UntilAsync(() => leader.Status.Configuration.IsVoter(id));
        _losesReplies = false;

        Assert.IsType<DoneReply>(await leave.DefaultTimeout());
        await Wait.UntilAsync(() => !leader.Status.Configuration.Contains(id));
    }

    private StubStateMachine CreateStateMachine(string name) =>
        new() { SnapshotBytes = 1, OnApply = (_, _) => _hung.GetValueOrDefault(name)?.Pass() };

    private void Configure(RaftServerOptions options)
    {
        TestBed.KeepLeader(options);
        TestBed.KeepDeadServers(options);
        options.LogMemoryBytes = LogMemoryBytes;
        ServerAddress address = options.Address = new($"{options.Name}:1");
        options.Transport = received => _hub.Connect(address, envelope =>
        {
            if (envelope.Message.Body is Announcement announcement)
            {
                ServerMessage join =
                    ServerMessage.Of(announcement with { Intent = JoinIntent.Asks, OperatorJoinIndex = new(1_000_000) });
                _deliverJoin[(envelope.FromAddress, address)] = () => received(envelope with { Message = join });
            }

            if (!_losesReplies || envelope.Message.Body is not ForwardedReply)
            {
                received(envelope);
            }
        });
    }
}
