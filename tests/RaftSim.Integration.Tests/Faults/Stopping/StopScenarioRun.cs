using System.Collections.Concurrent;
using RaftSim.Http;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Simulation;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Faults;

/// <summary>Runs a <see cref="StopScenario"/> on the simulator or on real nodes.</summary>
internal sealed class StopScenarioRun : IAsyncDisposable
{
    public const string Simulator = "simulator";

    // That of a ClusterSetup.
    private const int ElectionTimeoutMilliseconds = 400;
    private const int HangMilliseconds = 400_000;

    // The time of each command is drawn from zero upwards, and must not end within a scenario.
    private static readonly Duration _hungApplyMean = Duration.Seconds(100_000_000);

    // The check measures single syncs, so a slow disk must be slow in each of them, as on real nodes.
    private static readonly SimDiskOptions _steadyDisk =
        new() { SyncMin = Duration.Microseconds(500), SyncMax = Duration.Microseconds(500) };

    private readonly ConcurrentDictionary<IStateMachine, Gate> _hung = new();
    private readonly StopScenario _scenario;
    private readonly ClusterDriver _cluster;
    private int _firstLeader;

    private StopScenarioRun(string target, StopScenario scenario)
    {
        _scenario = scenario;
        ClusterSetup setup = new(new(scenario.Servers, scenario.Seed, []), CreateStateMachine, Configure);
        _cluster = target switch
        {
            Simulator => new SimulatedCluster(setup) { Disk = _steadyDisk },
            SimulatedDotNext.Name => new SimulatedCluster(setup) { Disk = _steadyDisk, Engine = SimEngine.DotNext },
            _ => new RealCluster(setup, TestTransports.Loopback, Engines.Of(target)),
        };
        Schedule = new(_cluster);
    }

    public ScheduleRun Schedule { get; }

    /// <summary>Starts the cluster, injects the faults, and runs a test on it.</summary>
    public static Task RunAsync(string target, StopScenario scenario, Func<StopScenarioRun, Task> test) => Task.Run(async () =>
    {
        await using StopScenarioRun run = new(target, scenario);
        await run.StartAsync();
        await test(run);
    });

    /// <summary>Returns the verdict; <see langword="null"/> if the server that is asked is down or has no leader.</summary>
    public async Task<StopVerdict?> AskAsync(StopQuestion question)
    {
        StopCheckRequests requests = new(request => SendAsync(question.Asked, request), "global");
        string[] ids = [.. question.Stopping.Select(server => IdOf(server).Value)];
        ServerReply reply = await requests.SendAsync(ids, reserves: false);
        return (reply as AgentReply)?.StopVerdict;
    }

    public ServerId IdOf(int server) => _cluster.StateOf(NumberOf(server)).Id;

    /// <summary>Stops servers, together with those that were already stopping.</summary>
    public Task StopAsync(int[] servers)
    {
        IEnumerable<int> stopping =
            from fault in _scenario.Faults where fault.Kind == LastingFaultKind.Stopping select fault.Server;
        return Task.WhenAll(servers.Union(stopping).Select(NumberOf).Select(CrashAsync));
    }

    /// <summary>Returns whether a leader applies a new command in time.</summary>
    public async Task<bool> WritesWithinAsync(int electionTimeouts)
    {
        const int AttemptsPerTimeout = 4;
        TaskCompletionSource applied = new();
        for (int attempt = 0; attempt < electionTimeouts * AttemptsPerTimeout && !applied.Task.IsCompleted; attempt++)
        {
            if (_cluster.Leader is int leader)
            {
                _cluster.Send(leader, new ProposeRequest("x"u8.ToArray()), Record);
            }

            await Schedule.WaitAsync(ElectionTimeoutMilliseconds / AttemptsPerTimeout);
        }

        return applied.Task.IsCompleted;

        void Record(ServerReply reply)
        {
            if (reply is CommandReply)
            {
                applied.TrySetResult();
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        Schedule.End();
        foreach (Gate gate in _hung.Values)
        {
            gate.Open();
        }

        await _cluster.DisposeAsync();
    }

    private int NumberOf(int server) => (_firstLeader + server) % _scenario.Servers;

    private void Configure(RaftServerOptions options)
    {
        options.SystemTime = RunningTime.Clock;
        options.InitialAutopilot = options.InitialAutopilot with { CleanupDeadServers = _scenario.PrunesDeadServers };
    }

    private StubStateMachine CreateStateMachine()
    {
        StubStateMachine? machine = null;
        machine = new() { SnapshotBytes = 1, OnApply = (_, _) => _hung.GetValueOrDefault(machine!)?.Pass() };
        return machine;
    }

    private async Task StartAsync()
    {
        await Schedule.StartAsync();
        Schedule.Clients.IsPaused = _scenario.IsIdle;
        await Schedule.RequireAsync("the cluster was not healthy", async () =>
            await Schedule.GetHealthAsync() is { Healthy: true } health && health.Voters.Count == _scenario.Servers);
        _firstLeader = Schedule.Resolve(FaultStep.Leader);
        await HangStateMachinesAsync();
        foreach (LastingFault fault in _scenario.Faults)
        {
            await InjectAsync(fault.Kind, NumberOf(fault.Server), NumberOf(fault.Peer), fault.Milliseconds);
        }

        await Schedule.WaitAsync(_scenario.DelayMilliseconds);
    }

    // A state machine hangs in a command, so one is committed before any other fault can prevent that.
    private async Task HangStateMachinesAsync()
    {
        int[] servers =
        [
            .. from fault in _scenario.Faults where fault.Kind == LastingFaultKind.HungStateMachine select fault.Server,
        ];
        foreach (int number in servers.Select(NumberOf))
        {
            if (_cluster is SimulatedCluster simulated)
            {
                simulated.World.Parts.At(number).ApplyMean = _hungApplyMean;
            }
            else
            {
                _hung.TryAdd(_cluster.StateMachineOf(number), new Gate());
            }
        }

        int running = Enumerable.Range(0, _scenario.Servers).Except(servers).First();
        await Schedule.RequireAsync("no command was applied", async () =>
            await SendAsync(running, new ProposeRequest("x"u8.ToArray())) is CommandReply);
    }

    private async Task InjectAsync(LastingFaultKind kind, int number, int peer, int milliseconds)
    {
        switch (kind)
        {
            case LastingFaultKind.CutLink:
                _cluster.Block(number, peer);
                _cluster.Block(peer, number);
                break;
            case LastingFaultKind.OneWayLink:
                _cluster.Block(number, peer);
                break;
            case LastingFaultKind.SlowLink:
                _cluster.SetLatency(number, peer, milliseconds);
                break;
            case LastingFaultKind.HungDisk:
                _cluster.SetSyncLatency(number, HangMilliseconds);
                break;
            case LastingFaultKind.SlowDisk:
                _cluster.SetSyncLatency(number, milliseconds);
                break;
            case LastingFaultKind.FullDisk:
                _cluster.FillDisk(number);
                break;
            case LastingFaultKind.Crash:
                await CrashAsync(number);
                break;
            case LastingFaultKind.Stopping when _cluster.IsRunning(number):
                AnnounceStop(number);
                break;
        }
    }

    private void AnnounceStop(int number)
    {
        (_cluster as SimulatedCluster)?.World.Parts.Clients.Hosts[number].Post(ServerInput.StopAnnounced());
        (_cluster as RealCluster)?.Nodes.Servers[number].Host!.AnnounceStop();
    }

    // A real server's crash waits for the thread of its state machine.
    private Task CrashAsync(int number)
    {
        Task crashed = Schedule.CrashAsync(number);
        if (!_cluster.IsSimulated)
        {
            _hung.GetValueOrDefault(_cluster.StateMachineOf(number))?.Open();
        }

        return crashed;
    }

    private async Task<ServerReply> SendAsync(int server, ServerRequest request) =>
        await Schedule.RequestAsync(NumberOf(server), request, ScheduleRun.ResponseTimeoutMilliseconds)
        ?? new ErrorReply(ServerErrorKind.NoLeader, "no response");
}
