using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>The process with the user's services, for one incarnation of a simulated server.</summary>
internal sealed class SimServices
{
    private readonly World _world;
    private readonly SimServer _server;
    private readonly int _incarnation;
    private readonly UserConnection _connection;
    private readonly ServiceHost _host;
    private Action? _ended;

    public SimServices(World world, SimServer server)
    {
        _world = world;
        _server = server;
        _incarnation = server.Incarnation;
        Process = SimProcess.OfServices(world, server);
        if (!RuntimeInternals.CapturesGlobalQueue && !world.Options.HasOnlyLeaderJobs)
        {
            throw new NotSupportedException($"the simulator cannot run services, because {SimProcess.LacksHook}");
        }

        _connection = world.Options.ConnectServices?.Invoke(Process) ?? new Connection(world, Process);
        _connection.Server = server.Number;
        LeadershipSource leadership = new(_connection, RequestSession, () => Process.Now, Process.Time);
        _host = new(world.Options.Services!, leadership, server.Apply!.Machine)
        {
            IsExpectedInJob = world.Options.IsExpectedInJob,
            Log = line => world.LogForServices(server, line),
            Fail = problem => Process.Fail(ServiceHost.ServicesRun, problem),
        };
        Process.Post(() => _ = RunAsync());
    }

    public SimProcess Process { get; }

    /// <summary>After a stop: a sentence about a service that has not returned in time.</summary>
    public string? Lingering { get; private set; }

    private bool IsServerUp => _server.IsUp && _server.Incarnation == _incarnation;

    /// <summary>Runs the state machine in this process, because it may signal a service.</summary>
    public IReadOnlyList<ServerInput> Execute(SimApplyStage stage)
    {
        using SimProcess.Scope scope = Process.Enter();
        return stage.Execute();
    }

    /// <summary>Cancels the services, and calls an action when they have ended, unless the server has stopped by then.</summary>
    public void Stop(Action? ended = null)
    {
        if (Process.HasEnded)
        {
            ended?.Invoke();
            return;
        }

        _ended += ended;
        Process.Post(_host.Stop);
    }

    /// <summary>Must be called when the server has stopped.</summary>
    public void End(StopKind kind)
    {
        _connection.Close();
        if (kind == StopKind.Graceful)
        {
            Stop();
        }
        else
        {
            Process.End();
        }
    }

    private async Task RunAsync()
    {
        _world.Scope!.Enter();
        Lingering = await _host.RunAsync().ConfigureAwait(false);
        Process.End();
        Process.Defer(() => (IsServerUp ? _ended : null)?.Invoke());
    }

    private void RequestSession(ILeadershipSessionHolder holder) => Process.Defer(() =>
    {
        if (IsServerUp)
        {
            _world.Calls.RequestLeadershipSession(_server.Number, new HolderInProcess(Process, holder));
        }
    });

    // The server's loop calls the holder, whose tasks and timer belong to the services.
    private sealed class HolderInProcess(SimProcess process, ILeadershipSessionHolder holder) : ILeadershipSessionHolder
    {
        public bool IsActive => !process.HasEnded && holder.IsActive;

        public void Begin(ulong fencingToken, MonoTime expiresAt)
        {
            using SimProcess.Scope scope = process.Enter();
            holder.Begin(fencingToken, expiresAt);
        }

        public void Extend(MonoTime expiresAt)
        {
            using SimProcess.Scope scope = process.Enter();
            holder.Extend(expiresAt);
        }

        public void End()
        {
            using SimProcess.Scope scope = process.Enter();
            holder.End();
        }
    }

    private sealed class Connection(World world, SimProcess process) : UserConnection(process)
    {
        // Time must pass, or a retry loop never ends.
        private static readonly Duration _errorDelay = Duration.Milliseconds(1);

        protected override Action Prepare(ServerRequest request, Action<ServerReply> responded) => () =>
            world.Calls.CallForServices(Server, request, reply =>
                world.Clients.After(reply is ErrorReply ? _errorDelay : Duration.Zero, () => responded(reply)));
    }
}
