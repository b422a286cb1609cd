using System.Globalization;
using System.Runtime.CompilerServices;
using RaftSim.Server;

namespace RaftSim.Testing;

/// <summary>
/// One step of a <see cref="FaultSchedule"/>. Servers are numbered from 0, and a number that is too high wraps around. A step
/// that cannot apply, such as crashing a crashed server, does nothing, so every subsequence of a schedule is valid.
/// </summary>
public sealed partial class FaultStep
{
    /// <summary>In place of a server's number: the current leader, or else the first running one.</summary>
    public const int Leader = -1;

    internal const int SyncMillisecondsMax = 60_000;

    // Most steps are never printed.
    private readonly Func<string> _code;

    /// <summary>Creates a step that only this repository's tests have. It counts as a wait.</summary>
    internal FaultStep(string code, Func<ScheduleRun, Task> run)
        : this(FaultStepKind.Wait, run, () => code)
    {
    }

    private FaultStep(FaultStepKind kind, Func<ScheduleRun, Task> run, params string[] arguments)
        : this(kind, run, () => $"FaultStep.{kind}({string.Join(", ", arguments)})")
    {
    }

    private FaultStep(FaultStepKind kind, Func<ScheduleRun, Task> run, Func<string> code)
    {
        _code = code;
        Kind = kind;
        Run = run;
    }

    /// <summary>The kind of the step.</summary>
    public FaultStepKind Kind { get; }

    internal Func<ScheduleRun, Task> Run { get; }

    /// <summary>The length of a wait.</summary>
    internal int Milliseconds { get; private init; }

    /// <summary>The steps of each client; <see langword="null"/> unless this is <see cref="Clients"/>.</summary>
    internal FaultStep[][]? Operations { get; private init; }

    /// <summary>The code of the step in one line.</summary>
    internal string Summary => Operations is null ? ToString() : $"FaultStep.{Kind}(…)";

    /// <summary>Waits for a time.</summary>
    public static FaultStep Wait(int milliseconds) =>
        new(FaultStepKind.Wait, run => run.WaitAsync(milliseconds), Print(milliseconds)) { Milliseconds = milliseconds };

    /// <summary>Crashes a server. Its unsynced writes may be lost or torn.</summary>
    public static FaultStep Crash(int server) =>
        new(FaultStepKind.Crash, run => run.CrashAsync(run.Resolve(server)), PrintServer(server));

    /// <summary>Restarts a server. If it is running, it is crashed first.</summary>
    public static FaultStep Restart(int server) =>
        new(FaultStepKind.Restart, run => run.RestartAsync(run.Resolve(server)), PrintServer(server));

    /// <summary>Crashes a server in the middle of its next writes to disk.</summary>
    public static FaultStep CrashDuringWrite(int server) => new(
        FaultStepKind.CrashDuringWrite, run => run.IfRunningAsync(run.Resolve(server), run.Cluster.CrashDuringWriteAsync),
        PrintServer(server));

    /// <summary>Crashes all servers at once, and restarts them. Their unsynced writes may be lost or torn.</summary>
    public static FaultStep PowerLoss() => new(FaultStepKind.PowerLoss, static run => run.LosePowerAsync());

    /// <summary>Fails the next sync of a server's disk, which stops the server.</summary>
    public static FaultStep FailDisk(int server) => new(
        FaultStepKind.FailDisk, run => run.IfRunningAsync(run.Resolve(server), run.Cluster.FailDiskAsync), PrintServer(server));

    /// <summary>
    /// Fills a server's disk until <see cref="Heal"/>. No file can grow, so the log continues only in its preallocated space. On
    /// real nodes, an odd seed of the schedule makes every write fail, as on a copy-on-write file system.
    /// </summary>
    public static FaultStep FillDisk(int server) =>
        new(FaultStepKind.FillDisk, Do(run => run.Cluster.FillDisk(run.Resolve(server))), PrintServer(server));

    /// <summary>Sets a server's wall clock forward, or back if the time is negative. It applies only to the simulator.</summary>
    public static FaultStep ClockJump(int server, int milliseconds) => new(
        FaultStepKind.ClockJump, Do(run => run.Cluster.JumpWallClock(run.Resolve(server), milliseconds)),
        PrintServer(server), milliseconds.ToString(CultureInfo.InvariantCulture));

    /// <summary>
    /// Installs <see cref="FaultTest{TMachine}.UpgradedStateMachine"/> on a server, and restarts it if it runs. Servers that join
    /// later have it, too.
    /// </summary>
    public static FaultStep Upgrade(int server) =>
        new(FaultStepKind.Upgrade, run => run.UpgradeAsync(run.Resolve(server)), PrintServer(server));

    /// <summary>Pauses the process of a server, as a long garbage collection does. The next steps run meanwhile.</summary>
    public static FaultStep Pause(int server, int milliseconds) => new(
        FaultStepKind.Pause, run => run.PauseAsync(run.Resolve(server), milliseconds), PrintServer(server), Print(milliseconds));

    /// <summary>
    /// Heals the network and the disks, and pauses all servers at once, as a debugger does. After a pause of at least the failure
    /// timeout, the run fails if a server that was healthy is marked as failed or pruned.
    /// </summary>
    public static FaultStep PauseCluster(int milliseconds) =>
        new(FaultStepKind.PauseCluster, run => new ClusterPauseCheck(run).RunAsync(milliseconds), Print(milliseconds));

    /// <summary>Partitions a group of servers from all others. Partitions are cumulative.</summary>
    public static FaultStep Partition(params int[] group) =>
        new(FaultStepKind.Partition, Do(run => run.Partition([.. group.Select(run.Resolve)])), [.. group.Select(PrintServer)]);

    /// <summary>Makes a one-way partition: nothing that one server sends reaches another.</summary>
    public static FaultStep Block(int from, int to) =>
        new(FaultStepKind.Block, Do(run => run.Block(run.Resolve(from), run.Resolve(to))), PrintServer(from), PrintServer(to));

    /// <summary>Adds latency to each direction between two servers.</summary>
    public static FaultStep Latency(int one, int other, int milliseconds) => new(
        FaultStepKind.Latency, Do(run => run.SetLatency(run.Resolve(one), run.Resolve(other), milliseconds)),
        PrintServer(one), PrintServer(other), Print(milliseconds));

    /// <summary>Drops a percentage of all messages, from 0 to 100.</summary>
    public static FaultStep Loss(int percent)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(percent, 100);
        return new(FaultStepKind.Loss, Do(run => run.Cluster.SetLoss(percent)), Print(percent));
    }

    /// <summary>
    /// Closes a connection once, when one server has sent another this many more bytes, so usually inside a message.
    /// <see cref="Heal"/> keeps that pending only on real nodes. The built-in engine loses one whole message.
    /// </summary>
    public static FaultStep CutStream(int from, int to, int bytes) => new(
        FaultStepKind.CutStream, OnLink(from, to, (cluster, sender, receiver) => cluster.CutStream(sender, receiver, bytes)),
        PrintServer(from), PrintServer(to), Print(bytes));

    /// <summary>Keeps one server from connecting to another, and breaks its connections. Those of the other one work.</summary>
    public static FaultStep RefuseConnections(int from, int to) => new(
        FaultStepKind.RefuseConnections,
        OnLink(from, to, static (cluster, client, server) => cluster.RefuseConnections(client, server)),
        PrintServer(from), PrintServer(to));

    /// <summary>Resets all connections at once, as a proxy does when it reloads. New ones are accepted immediately.</summary>
    public static FaultStep ResetConnections() => new(FaultStepKind.ResetConnections, Do(static run => run.ResetConnections()));

    /// <summary>Adds latency to each sync of a server's disk, up to 60,000 ms, which stands for a hung disk.</summary>
    public static FaultStep SlowSync(int server, int milliseconds)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(milliseconds, SyncMillisecondsMax);
        return new(
            FaultStepKind.SlowSync, Do(run => run.Cluster.SetSyncLatency(run.Resolve(server), milliseconds)),
            PrintServer(server), Print(milliseconds));
    }

    /// <summary>Ends all partitions, refusals, latency, loss and disk faults.</summary>
    public static FaultStep Heal() => new(FaultStepKind.Heal, Do(static run => run.Cluster.Heal()));

    /// <summary>
    /// Heals and starts only a majority of the voters, partitions it from the other servers, and waits until it completes a write
    /// and a read. The run fails if it does not. During a membership change, it heals a majority of each configuration, or all
    /// servers if the configurations do not tell which ones suffice.
    /// </summary>
    /// <param name="preferred">The servers to choose first, in order. The others follow by their numbers.</param>
    public static FaultStep HealMajority(params int[] preferred) => new(
        FaultStepKind.HealMajority, run => new MajorityCheck(run, [.. preferred.Select(run.Resolve)]).RunAsync(),
        [.. preferred.Select(PrintServer)]);

    /// <summary>Restarts a server that has left and asks it to join, or else starts a new server, up to nine in all.</summary>
    public static FaultStep Join() => new(FaultStepKind.Join, static run => run.JoinAsync());

    /// <summary>Sends a leave request to a server. If acknowledged, the server stays down until a <see cref="Join"/>.</summary>
    public static FaultStep Leave(int server) =>
        new(FaultStepKind.Leave, run => run.LeaveAsync(run.Resolve(server)), PrintServer(server));

    /// <summary>
    /// Crashes a server, and requests its removal. If that is acknowledged, a new server joins at its address. A later
    /// <see cref="Join"/> crashes the new server, and restarts the removed one with its old data directory and address.
    /// Healing starts the one that the cluster admitted last.
    /// </summary>
    public static FaultStep Replace(int server) =>
        new(FaultStepKind.Replace, run => run.ReplaceAsync(run.Resolve(server)), PrintServer(server));

    /// <summary>Requests a leadership transfer to a server.</summary>
    public static FaultStep TransferLeadership(int to) => new(
        FaultStepKind.TransferLeadership,
        run => run.RequestAsync(
            run.Resolve(Leader), new TransferLeadershipRequest(null, run.Cluster.AddressOf(run.Resolve(to)).Value)),
        PrintServer(to));

    /// <summary>Changes autopilot's settings. The others return to their initial values.</summary>
    public static FaultStep Autopilot(bool cleanupDeadServers, int minQuorum) => new(
        FaultStepKind.Autopilot,
        run => run.RequestAsync(run.Resolve(Leader), new SetAutopilotConfigRequest(
            run.Cluster.InitialAutopilot with { CleanupDeadServers = cleanupDeadServers, MinQuorum = (ulong)minQuorum }, null)),
        $"cleanupDeadServers: {(cleanupDeadServers ? "true" : "false")}", $"minQuorum: {Print(minQuorum)}");

    /// <summary>Returns the C# expression that creates this step.</summary>
    public override string ToString() => Server == Leader ? $"{_code()}{Fault}" : $"{_code()}.Via({Print(Server)}){Fault}";

    // A server has no link to itself.
    private static Func<ScheduleRun, Task> OnLink(int from, int to, Action<ClusterDriver, int, int> action) => Do(run =>
    {
        int sender = run.Resolve(from);
        int receiver = run.Resolve(to);
        if (sender != receiver)
        {
            action(run.Cluster, sender, receiver);
        }
    });

    private static Func<ScheduleRun, Task> Do(Action<ScheduleRun> action) => run =>
    {
        action(run);
        return Task.CompletedTask;
    };

    private static string Print(int value, [CallerArgumentExpression(nameof(value))] string name = "")
    {
        ArgumentOutOfRangeException.ThrowIfNegative(value, name);
        return value.ToString(CultureInfo.InvariantCulture);
    }

    private static string PrintServer(int server) => server == Leader ? $"FaultStep.{nameof(Leader)}" : Print(server);
}
