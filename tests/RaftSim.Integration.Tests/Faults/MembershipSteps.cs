using RaftSim.Autopilot;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Testing;
using static RaftSim.Integration.Tests.Faults.StepContext;

namespace RaftSim.Integration.Tests.Faults;

/// <summary>The ways in which a schedule changes the membership.</summary>
public enum MembershipChange
{
    /// <summary>A server that has left returns, or a new one joins.</summary>
    Join,

    /// <summary>A server leaves, and stays away if that is acknowledged.</summary>
    Leave,

    /// <summary>An operator removes a server, and stops it if that is acknowledged before it is readmitted.</summary>
    Remove,

    /// <summary>A read replica restarts as an ordinary server, so that autopilot promotes it.</summary>
    Promote,

    /// <summary>A server restarts as a read replica, so that autopilot demotes it.</summary>
    Demote,

    /// <summary>A server restarts with the other of two versions.</summary>
    ChangeVersion,

    /// <summary>A server restarts in one of two redundancy zones.</summary>
    ChangeZone,
}

/// <summary>The faults in the middle of a change of a vote.</summary>
public enum Interruption
{
    /// <summary>No fault.</summary>
    None,

    /// <summary>The leader is isolated when the new members are on their way, but not committed.</summary>
    IsolateBeforeCommit,

    /// <summary>The leader crashes at that moment.</summary>
    CrashBeforeCommit,

    /// <summary>The leader is isolated when it has committed the new members, before the configuration follows.</summary>
    IsolateAfterCommit,

    /// <summary>The leader crashes at that moment.</summary>
    CrashAfterCommit,

    /// <summary>All servers crash at that moment.</summary>
    CrashAllAfterCommit,
}

/// <summary>Steps that change the membership of an <see cref="InstrumentedCluster"/>, with a fault in the middle.</summary>
internal static class MembershipSteps
{
    // How long a step waits for autopilot to change a vote. It may have no reason to, or no leader.
    private const int VoteMilliseconds = 1_200;

    /// <summary>Returns a step.</summary>
    /// <param name="change">The change.</param>
    /// <param name="server">The affected server.</param>
    /// <param name="variant">Chooses the version, the zone, or the server that is asked for a removal.</param>
    /// <param name="interruption">The fault.</param>
    public static FaultStep Change(MembershipChange change, int server, int variant, Interruption interruption) => Step(
        $"Change(MembershipChange.{change}, {server}, {variant}, Interruption.{interruption})",
        context => ChangeAsync(context, change, context.Run.Resolve(server), variant, interruption));

    private static async Task ChangeAsync(
        StepContext context, MembershipChange change, int server, int variant, Interruption interruption)
    {
        (int receiver, ServerRequest? request) = change switch
        {
            MembershipChange.Leave => (server, new LeaveRequest()),
            MembershipChange.Remove => (context.Run.Resolve(server + 1 + variant), RemovalOf(context.Cluster, server)),
            _ => (server, (ServerRequest?)null),
        };

        // Only a tick ends a pause, and this step awaits the response without ticks.
        await context.Run.WaitUntilAsync(() => request is null || !context.Run.IsPaused(receiver), int.MaxValue);
        TaskCompletionSource<int> changing = Watch(context, interruption);
        LogIndex[] admissions = AdmissionsOf(context, server);
        ServerHost? incarnation = context.Cluster.Nodes.Servers[server].Host;
        Task<ServerReply?>? removal = request is null ? null : context.SendAsync(receiver, request);
        await (change switch
        {
            MembershipChange.Join => context.Run.JoinAsync(),
            MembershipChange.Promote => RestartAsync(
                context,
                context.All.FirstOrDefault(one => OptionsOf(context, one).Meta.ContainsKey(ServerTraits.NonVoterTag), server),
                static options => options.Meta.Remove(ServerTraits.NonVoterTag)),
            MembershipChange.Demote =>
                RestartAsync(context, server, static options => options.Meta[ServerTraits.NonVoterTag] = "1"),
            MembershipChange.ChangeVersion => RestartAsync(context, server, options => options.Version = $"{variant + 1}.0.0"),
            MembershipChange.ChangeZone =>
                RestartAsync(context, server, options => options.Meta[ServerTraits.ZoneTag] = $"z{variant}"),
            _ => Task.CompletedTask,
        });

        await (removal is null ? WaitAtMostAsync(changing.Task, VoteMilliseconds) : Task.WhenAny(changing.Task, removal));
        if (!changing.TrySetResult(-1) && interruption != Interruption.None)
        {
            await InterruptAsync(context, await changing.Task, interruption);
        }

        if (removal is not null)
        {
            // A server that leaves must never stop as a voter. After a restart, it no longer leaves.
            bool mayReturn = change == MembershipChange.Remove || context.Cluster.Nodes.Servers[server].Host != incarnation;
            await context.Run.RemoveAsync(
                server, mayReturn ? UnlessReadmittedAsync(context, server, removal, admissions) : removal);
        }
    }

    // The leader readmits a running server that has no log yet, so a late acknowledgement may find the server a voter again.
    // Returns null in that case, as for an unknown outcome. The server is stopped first, because then no later admission can
    // lead to its promotion.
    private static async Task<ServerReply?> UnlessReadmittedAsync(
        StepContext context, int server, Task<ServerReply?> removal, LogIndex[] earlierAdmissions)
    {
        ServerReply? response = await removal;
        if (response is DoneReply)
        {
            await context.Run.CrashAsync(server);
            if (AdmissionsOf(context, server).Except(earlierAdmissions).Any())
            {
                await context.Run.StartAsync(server);
                return null;
            }
        }

        return response;
    }

    // The indexes at which a server was added, according to the configuration of each server.
    private static LogIndex[] AdmissionsOf(StepContext context, int server) =>
    [
        .. context.All.Select(other => context.Cluster.StateOf(other).Configuration)
            .Select(configuration => context.Cluster.StateOf(server).EntryIn(configuration)?.AddedAt).OfType<LogIndex>(),
    ];

    // A reused address may stand for another server.
    private static RemoveServerRequest RemovalOf(ClusterDriver cluster, int server) => cluster.OthersAtAddressOf(server).Any()
        ? new(cluster.StateOf(server).Id.Value, null)
        : new(null, cluster.AddressOf(server).Value);

    // Returns the leader of the next change of a vote, which is cut off before it takes its next step.
    private static TaskCompletionSource<int> Watch(StepContext context, Interruption interruption)
    {
        bool isAfterCommit = interruption is not (Interruption.IsolateBeforeCommit or Interruption.CrashBeforeCommit);
        TaskCompletionSource<int> changing = new(TaskCreationOptions.RunContinuationsAsynchronously);
        context.Cluster.MembersChanging = (leader, isCommitted) =>
        {
            if (isCommitted == isAfterCommit && changing.TrySetResult(leader) && interruption != Interruption.None)
            {
                // Before the commit, the entry may still reach the others, but their responses do not arrive.
                Array.ForEach(
                    context.All, other => context.Run.Block(isCommitted ? leader : other, isCommitted ? other : leader));
            }
        };
        return changing;
    }

    private static RaftServerOptions OptionsOf(StepContext context, int server) => context.Cluster.Nodes.Servers[server].Options;

    private static async Task RestartAsync(StepContext context, int server, Action<RaftServerOptions> change)
    {
        await context.Run.CrashAsync(server);
        change(OptionsOf(context, server));
        await context.Run.StartAsync(server);
    }

    // The others get the time to elect another leader, which finds the change half done.
    private static async Task InterruptAsync(StepContext context, int leader, Interruption interruption)
    {
        int[] crashed = interruption switch
        {
            Interruption.CrashBeforeCommit or Interruption.CrashAfterCommit => [leader],
            Interruption.CrashAllAfterCommit => context.All,
            _ => [],
        };
        await context.LoseAsync(crashed);
        if (crashed.Length > 1)
        {
            context.Cluster.Heal();
        }

        context.Run.Partition([leader]);
        await Task.WhenAll(crashed.Select(context.Run.StartAsync));
        await context.NextWriteAsync(VoteMilliseconds);
        context.Cluster.Heal();
    }
}
