using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Nomad;

/// <summary>
/// The autopilot of one Nomad leader. <see cref="AutopilotEngine"/> makes the decisions; this class supplies Nomad's
/// schedule and inputs. Health is computed every 2 s from gossip and from each server's last reported stats, however stale.
/// Servers are promoted and removed every 10 s. Source: the behaviour of raft-autopilot 0.1.6.
/// </summary>
/// <param name="process">The leader's process.</param>
/// <param name="reign">Its Raft leader state.</param>
/// <param name="members">Its member list.</param>
/// <param name="site">The state shared by all servers.</param>
internal sealed class NomadAutopilot(AgentProcess process, NomadReign reign, MemberList members, NomadSite site)
{
    private static readonly Duration _statsTimeout = Duration.Seconds(1);

    // Nomad counts the stabilization time from when it first saw a server, whatever its health has been since.
    private SortedDictionary<ServerId, WallTime> _firstSeen = [];
    private WallTime _firstStateTime = WallTime.None;

    /// <summary>The interval between health checks.</summary>
    public static Duration HealthInterval { get; } = Duration.Seconds(2);

    /// <summary>The interval between reconcile rounds (promotions and removals).</summary>
    public static Duration RoundInterval { get; } = Duration.Seconds(10);

    /// <summary>The latest health; null before the first check.</summary>
    public AutopilotState? State { get; private set; }

    private Duration Now => process.Agenda.Now;

    /// <summary>
    /// Starts after an election, and invokes the callback once running. If a server does not respond, the first health check
    /// delays the callback by a second and is discarded.
    /// </summary>
    public void Start(Action started) => Check(needsAll: true, () =>
    {
        Schedule(Now + HealthInterval, Now + RoundInterval);
        started();
    });

    /// <summary>Starts as the autopilot of a long-established leader.</summary>
    public void Resume(NomadPast past)
    {
        _firstStateTime = past.LeadsSince;
        _firstSeen = new(past.FirstSeen);
        Schedule(Now + new Duration((past.NextRound - Now).Nanos % HealthInterval.Nanos), past.NextRound);
    }

    private void Schedule(Duration firstCheck, Duration firstRound)
    {
        process.Tick(firstCheck, HealthInterval, () => WhileLeading(() => Check(needsAll: false, null)));
        process.Tick(firstRound, RoundInterval, () => WhileLeading(Act));
    }

    private bool WhileLeading(Action action)
    {
        if (!reign.IsOver)
        {
            action();
        }

        return !reign.IsOver;
    }

    private AutopilotInputs Gather() =>
        NomadSite.InputsOf(process.Number, reign.Tip, members.All, new(Now.Nanos), _firstStateTime);

    private void Check(bool needsAll, Action? done)
    {
        AutopilotInputs inputs = Gather();
        Rumour[] asked = [.. members.All.Where(static one => one.Status != GossipStatus.Left)];
        List<KeyValuePair<ServerId, ServerStats>> fetched = [];
        bool isOver = false;
        foreach (Rumour server in asked)
        {
            site.Wires.Call(process, server.About, agent =>
            {
                // The first request after a server's restart fails on the old connection.
                if (process.Connections.Remove(server.About, out AgentProcess? old) && old != agent.Process)
                {
                    return static () => { };
                }

                process.Connections.Add(server.About, agent.Process);
                ServerStats stats = agent.Elections.Stats;
                return () =>
                {
                    fetched.Add(new(server.Tags.Id, stats));
                    End(fetched.Count == asked.Length);
                };
            }, () => process.Connections.Remove(server.About));
        }

        process.After(_statsTimeout, () => End(true));

        void End(bool isDue)
        {
            if (isDue && !isOver && !reign.IsOver)
            {
                isOver = true;
                if (!needsAll || fetched.Count == asked.Length)
                {
                    Publish(inputs with { FetchedStats = [.. fetched] });
                }

                done?.Invoke();
            }
        }
    }

    private void Publish(AutopilotInputs inputs)
    {
        AutopilotState state = AutopilotEngine.ComputeState(inputs, State, site.Promoter).State!;
        SortedDictionary<ServerId, WallTime> firstSeen = [];
        foreach (AutopilotServerState server in state.Servers)
        {
            ServerId id = server.Server.Id;
            firstSeen[id] = _firstSeen.GetValueOrDefault(id, inputs.Now);
            if (!server.Health.Healthy && State?.Find(id) is not { Health.Healthy: false })
            {
                string why = AutopilotEngine.ExplainHealth(inputs, server);
                site.Raise(new(ServerEventKind.HealthChanged, $"{server.Server.Name} is unhealthy: {why}", id));
            }
        }

        (_firstSeen, _firstStateTime) = (firstSeen, state.FirstStateTime);
        State = state with
        {
            Servers = [.. state.Servers.Select(one => one with { Health = new(one.Health.Healthy, firstSeen[one.Server.Id]) })],
        };
    }

    private void Act()
    {
        Carry(AutopilotEngine.Reconcile(Gather(), State, site.Promoter));
        Carry(AutopilotEngine.PruneDeadServers(Gather(), State, site.Promoter));
    }

    private void Carry(ReconcilePlan plan)
    {
        foreach (AutopilotRefusal refusal in plan.Refusals)
        {
            // A server unknown to gossip has no name, so the reason contains its id.
            string text = reign.Tip.Votes.TryFind(refusal.Server, out ConfiguredServer kept)
                ? refusal.Reason.Replace(kept.Id.Value, $"s{NomadAddresses.NumberAt(kept.Address)}", StringComparison.Ordinal)
                : refusal.Reason;
            site.Raise(new(ServerEventKind.Autopilot, text, refusal.Server) { Code = refusal.Code });
        }

        foreach (AutopilotAction action in plan.Actions)
        {
            if (reign.Tip.Votes.TryFind(action.Server, out ConfiguredServer server))
            {
                EventCode code = new(Carry(action.Kind, server), EventPhase.Issued, action.ReasonCode);
                site.Raise(new(ServerEventKind.Autopilot, action.Reason, server.Id) { Code = code });
            }
        }
    }

    private EventAction Carry(AutopilotActionKind kind, ConfiguredServer server)
    {
        switch (kind)
        {
            case AutopilotActionKind.Promote:
                reign.SetSuffrage(server.Id, Suffrage.Voter);
                return EventAction.Promote;
            case AutopilotActionKind.Demote:
                reign.SetSuffrage(server.Id, Suffrage.NonVoter);
                return EventAction.Demote;
            case AutopilotActionKind.RemoveStale:
                reign.Remove(member => member.Id == server.Id);
                return EventAction.RemoveStale;
            case AutopilotActionKind.RemoveFailed:
                // The leader removes it when gossip reports that it has left.
                members.Declare(NomadAddresses.NumberAt(server.Address), GossipStatus.Left);
                return EventAction.RemoveFailed;
            default:
                reign.Transfer(server.Address);
                return EventAction.TransferLeadership;
        }
    }
}
