using RaftSim.Autopilot;
using RaftSim.DotNext;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Faults;

// The steps that change the membership, the faults in the middle of them, and the check that the cluster converges.
internal sealed partial class FaultyCluster
{
    private const int ServersMax = 6;

    // How long a step waits for autopilot to change a vote. It may have no reason to, or no leader.
    private const int VoteTicks = 60;

    // The servers whose removal was acknowledged. They never return by themselves, so the others must not need them.
    private readonly HashSet<LocalServer> _gone = [];
    private volatile VoteTrigger? _trigger;

    private async Task ChangeMembershipAsync(FaultStep step, LocalServer server, LocalServer other)
    {
        VoteTrigger trigger = _trigger = new(step.Interruption);
        Task<ServerReply>? removal = step.Kind switch
        {
            FaultStepKind.Leave => server.RequestAsync(new LeaveRequest()),
            FaultStepKind.Remove => other.RequestAsync(new RemoveServerRequest(null, server.Address.Value)),
            _ => null,
        };
        int variant = step.Other % 2;
        await (step.Kind switch
        {
            FaultStepKind.Join => JoinAsync(),
            FaultStepKind.Promote => RestartAsync(
                _cluster.Servers.FirstOrDefault(static one => one.Options.Meta.ContainsKey(ServerTraits.NonVoterTag)) ?? server,
                static options => options.Meta.Remove(ServerTraits.NonVoterTag)),
            FaultStepKind.Demote => RestartAsync(server, static options => options.Meta[ServerTraits.NonVoterTag] = "1"),
            FaultStepKind.ChangeVersion => RestartAsync(server, options => options.Version = $"{variant + 1}.0.0"),
            FaultStepKind.ChangeZone => RestartAsync(server, options => options.Meta[ServerTraits.ZoneTag] = $"z{variant}"),
            _ => Task.CompletedTask,
        });

        await Task.WhenAny(trigger.Leader.Task, removal ?? TicksAsync(VoteTicks));
        int leader = trigger.Leader.TrySetResult(-1) ? -1 : await trigger.Leader.Task;
        if (leader >= 0 && step.Interruption != Interruption.None)
        {
            await InterruptAsync(leader, step.Interruption);
        }

        if (removal is not null && await removal.WaitAsync(Quick.SafetyNet) is DoneReply)
        {
            _gone.Add(server);
            await CrashAsync(server);
        }
    }

    private async Task JoinAsync()
    {
        if (_gone.FirstOrDefault() is { } former)
        {
            _gone.Remove(former);
            await ReturnAsync(former);
        }
        else if (Count < ServersMax)
        {
            StartCallers(await _cluster.AddServerAsync());
        }
    }

    private async Task RestartAsync(LocalServer server, Action<RaftServerOptions> change)
    {
        await CrashAsync(server);
        change(server.Options);
        await ReturnAsync(server);
    }

    // The leader is cut off already. The others get the time to elect another one, which finds the change half done.
    private async Task InterruptAsync(int leader, Interruption interruption)
    {
        int[] crashed = interruption switch
        {
            Interruption.CrashBeforeCommit or Interruption.CrashAfterCommit => [leader],
            Interruption.CrashAllAfterCommit => [.. Enumerable.Range(0, Count)],
            _ => [],
        };
        await LoseAsync(crashed);
        if (crashed.Length > 1)
        {
            _network.Heal();
        }

        _network.Isolate(leader);
        await Task.WhenAll(crashed.Select(server => ReturnAsync(_cluster.Servers[server])));
        await Task.WhenAny(_history.NextWriteAsync(), TicksAsync(VoteTicks));
        _network.Heal();
    }

    // Both hooks run on the leader's own threads, before it takes the next step of the change.
    private void WatchVotes(int server, DotNextNode node)
    {
        node.MembersAppended = () => Inject(afterCommit: false);
        node.Members.ConfigurationChanged += (_, _) =>
        {
            if (node.Members.Version > MemberFile.First && node.LeadsIn(node.Term))
            {
                Inject(afterCommit: true);
            }

            return ValueTask.CompletedTask;
        };

        void Inject(bool afterCommit)
        {
            if (_trigger is { } trigger && trigger.IsAfterCommit == afterCommit
                && trigger.Leader.TrySetResult(server) && trigger.Interruption != Interruption.None)
            {
                // Before the commit, the entry may still reach the others, but their responses do not arrive.
                for (int other = 0; other < Count; other++)
                {
                    (afterCommit ? _network[server, other] : _network[other, server]).Cut();
                }
            }
        }
    }

    // The leader's voters are DotNext's members on every server, all have its configuration, and each serves.
    private async Task ConvergeAsync()
    {
        _network.Heal();
        foreach (LocalServer server in _cluster.Servers)
        {
            await ReturnAsync(server);
        }

        await UntilDoneAsync("the cluster did not converge", async () =>
        {
            if (_cluster.Leader is not { } leader || await ConfigurationOfAsync(leader) is not { } configuration)
            {
                return false;
            }

            string[] voters = [.. configuration.Servers.Where(IsVoter).Select(static one => one.Address.Value)];
            foreach (LocalServer server in _cluster.Servers
                .Where(server => !_gone.Contains(server) && configuration.Servers.Any(one => one.Address == server.Address)))
            {
                if (!await _history.AskAsync(server, isCommand: true) || !await _history.AskAsync(server, isCommand: false)
                    || _nodes.GetValueOrDefault(server.Name)?.Members.List.HasExactly(voters) is not true
                    || (await ConfigurationOfAsync(server))?.Index != configuration.Index)
                {
                    return false;
                }
            }

            return true;
        });

        static bool IsVoter(RaftConfigurationServer server) => server.Suffrage == Suffrage.Voter;
    }

    private static async Task<RaftConfigurationReply?> ConfigurationOfAsync(LocalServer server) =>
        await server.RequestAsync(new GetRaftConfigurationRequest(Stale: true)) as RaftConfigurationReply;

    // Waits for the next change of a vote. The result is the number of its leader.
    private sealed record VoteTrigger(Interruption Interruption)
    {
        public TaskCompletionSource<int> Leader { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public bool IsAfterCommit => Interruption is not (Interruption.IsolateBeforeCommit or Interruption.CrashBeforeCommit);
    }
}
