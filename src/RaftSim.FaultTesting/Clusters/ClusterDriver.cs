using System.Collections.Concurrent;
using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Testing;

/// <summary>The Raft state of one server.</summary>
internal readonly record struct NodeState(
    ServerId Id, RaftRole Role, Term Term, LogIndex LastIndex, LogIndex Applied, Configuration Configuration,
    LogIndex ConfigurationIndex, DiskId Disk)
{
    /// <summary>Returns the server's entry in a configuration. After a wipe, its former entry does not count.</summary>
    public ConfiguredServer? EntryIn(Configuration configuration) =>
        configuration.TryFind(Id, out ConfiguredServer entry) && entry.Disk == Disk ? entry : null;
}

/// <summary>
/// The operations that a schedule needs of a target. <see cref="ScheduleRun"/> calls them only where they apply. Requests and
/// timers use callbacks, because continuations on the thread pool would make a simulated run depend on timing.
/// </summary>
internal abstract class ClusterDriver(ClusterSetup setup) : IAsyncDisposable
{
    /// <summary>The resolution of all waits.</summary>
    public const int TickMilliseconds = 20;

    private readonly ConcurrentQueue<RunNote> _notes = [];

    public ClusterSetup Setup => setup;

    /// <summary>The settings that the first leader stores.</summary>
    public AutopilotConfig InitialAutopilot => field ??= setup.ApplyTo(new(), 0).InitialAutopilot;

    /// <summary>The time between two writes of a background client.</summary>
    public virtual int WriteIntervalMilliseconds => ReadIntervalMilliseconds;

    /// <summary>The time between two reads of a background client.</summary>
    public virtual int ReadIntervalMilliseconds => TickMilliseconds;

    /// <summary>A command that background clients send in place of half their writes.</summary>
    public virtual ProposeRequest? BackgroundCommand => null;

    /// <summary>Whether the cluster runs in virtual time, on the thread that calls it.</summary>
    public abstract bool IsSimulated { get; }

    /// <summary>The time since the start.</summary>
    public abstract TimeSpan Elapsed { get; }

    /// <summary>The entries that state machines have applied; <see langword="null"/> if they are not kept.</summary>
    public abstract IReadOnlyList<AppliedResult>? AppliedLog { get; }

    /// <summary>Sends the command of a leader job through its server.</summary>
    public Action<int, byte[]> SendForJob { get; set; } = static (_, _) => { };

    /// <summary>Returns the queries by which states are compared.</summary>
    public Func<byte[][]> SampleQueries { get; set; } = static () => [];

    /// <summary>What each start of a server hosts; <see langword="null"/> for nothing.</summary>
    public HostedCode? Hosted { get; set; }

    public ClusterEvents Events { get; } = new();

    /// <summary>The hash of a simulated run.</summary>
    public virtual UInt128 TraceHash => 0;

    /// <summary>The number of servers that have ever started.</summary>
    public abstract int Count { get; }

    /// <summary>The running leader with the highest term.</summary>
    public int? Leader => Enumerable.Range(0, Count).Where(server => IsRunning(server) && StateOf(server).Role == RaftRole.Leader)
        .Cast<int?>().MaxBy(server => StateOf(server!.Value).Term);

    public abstract Task StartAsync();

    /// <summary>Advances time by one tick. Throws if a server or one of the target's own checks has failed.</summary>
    public abstract Task TickAsync();

    public abstract void After(int milliseconds, Action action);

    /// <summary>Sends a request through a server, running or not. There is exactly one response.</summary>
    public abstract void Send(int server, ServerRequest request, Action<ServerReply> responded);

    /// <summary>Returns the process for the code of a client; <see langword="null"/> on real servers.</summary>
    public virtual SimProcess? StartClientProcess(int number) => null;

    /// <summary>Cancels the services of each running server. A task names those that have not returned.</summary>
    public abstract Task<string?>[] StopServices();

    /// <summary>Records something for the report of a failure. Thread-safe.</summary>
    public void Note(string text) => _notes.Enqueue(new(AppliedLog?.Count ?? 0, Elapsed, text));

    /// <summary>Returns what has happened up to the last of some entries. Default: all of them, and what has followed.</summary>
    public RunReport ReportThrough(int? entries) => new(
        setup, [.. AppliedLog?.Take(entries ?? int.MaxValue) ?? []], [.. _notes.Where(note => !(note.EntriesBefore >= entries))]);

    public abstract ServerAddress AddressOf(int server);

    /// <summary>Returns the other servers that have the address of a server. At most one server runs at an address.</summary>
    public IEnumerable<int> OthersAtAddressOf(int server) =>
        Enumerable.Range(0, Count).Where(other => other != server && AddressOf(other) == AddressOf(server));

    /// <summary>Sets the address of the server that is added next.</summary>
    public abstract void SetNextAddress(ServerAddress address);

    /// <summary>Returns whether a server's engine has added or removed a voter ahead of its configuration.</summary>
    public bool IsChangingVoters(int server)
    {
        // A server that is starting or joining may lack either list.
        int counted = EngineVoterCountOf(server);
        int configured = StateOf(server).Configuration.VoterCount;
        return counted > 0 && configured > 0 && counted != configured;
    }

    public abstract bool IsRunning(int server);

    public abstract NodeState StateOf(int server);

    /// <summary>
    /// Returns the latest state machine of a running server, to be used inside <see cref="WithStateMachines"/>.
    /// </summary>
    public abstract IStateMachine StateMachineOf(int server);

    /// <summary>Runs an action while no state machine changes.</summary>
    public abstract void WithStateMachines(Action action);

    public abstract Task CrashAsync(int server);

    /// <summary>Crashes a server while it writes to its disk.</summary>
    public abstract Task CrashDuringWriteAsync(int server);

    /// <summary>Crashes servers at the same moment.</summary>
    public virtual Task LosePowerAsync(int[] servers) => Task.WhenAll(servers.Select(CrashAsync));

    /// <summary>Stops a server by an error of its disk.</summary>
    public abstract Task FailDiskAsync(int server);

    public abstract Task StartAsync(int server);

    /// <summary>Makes a server's next start use the upgraded state machine. Returns false if it has that already.</summary>
    public abstract bool InstallUpgrade(int server);

    public abstract Task AddServerAsync();

    public abstract Task PauseAsync(int server);

    public abstract void Resume(int server);

    public abstract void Block(int from, int to);

    public abstract void SetLatency(int one, int other, int milliseconds);

    public abstract void SetLoss(int percent);

    public abstract void CutStream(int from, int to, int bytes);

    public abstract void RefuseConnections(int from, int to);

    /// <summary>Resets the connections between two servers.</summary>
    public abstract void ResetConnections(int one, int other);

    public abstract void SetSyncLatency(int server, int milliseconds);

    public abstract void FillDisk(int server);

    public virtual void JumpWallClock(int server, int milliseconds)
    {
    }

    /// <summary>Heals all faults of the network and the disks.</summary>
    public abstract void Heal();

    /// <summary>Records that the removal of a server was acknowledged.</summary>
    public virtual void RecordLeave(int server)
    {
    }

    /// <summary>Runs further checks when the cluster has converged.</summary>
    public virtual Task CheckConvergedAsync(ScheduleRun run) => Task.CompletedTask;

    /// <summary>Compares the state machines with reference replicas, when all have applied the log.</summary>
    public abstract void CompareReplicas();

    public abstract ValueTask DisposeAsync();

    /// <summary>Returns how many servers the engine of a server counts for a majority; 0 if that is not known.</summary>
    protected abstract int EngineVoterCountOf(int server);
}
