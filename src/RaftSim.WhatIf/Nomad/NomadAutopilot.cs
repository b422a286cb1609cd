using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.WhatIf.Nomad;

/// <summary>
/// The autopilot of one Nomad leader. <see cref="AutopilotEngine"/> makes the decisions; this class supplies Nomad's
/// schedule and inputs. Health is computed every 2 s from gossip and from each server's last reported stats, however stale.
/// Servers are promoted and removed every 10 s. Source: the behaviour of raft-autopilot 0.1.6.
/// </summary>
/// <param name="process">The leader's process.</param>
/// <param name="leadership">Its Raft leader state.</param>
/// <param name="members">Its member list.</param>
/// <param name="context">The state shared by all servers.</param>
internal sealed class NomadAutopilot(AgentProcess process, NomadLeadership leadership, GossipView members, NomadContext context)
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

    private Duration Now => process.Scheduler.Now;

    /// <summary>
    /// Starts after an election, and invokes the callback once running. If a server does not respond, the first health check
    /// delays the callback by a second and is discarded.
    /// </summary>
    public void Start(Action started) => CheckHealth(needsAll: true, () =>
    {
        Schedule(Now + HealthInterval, Now + RoundInterval);
        started();
    });

    /// <summary>Starts as the autopilot of a long-established leader.</summary>
    public void Resume(NomadInitialState initial)
    {
        _firstStateTime = initial.LeaderSince;
        _firstSeen = new(initial.FirstSeen);
        Duration untilFirstCheck = new((initial.NextRound - Now).Nanos % HealthInterval.Nanos);
        Schedule(Now + untilFirstCheck, initial.NextRound);
    }

    private void Schedule(Duration firstCheck, Duration firstRound)
    {
        process.Tick(firstCheck, HealthInterval, () => WhileLeading(() => CheckHealth(needsAll: false, null)));
        process.Tick(firstRound, RoundInterval, () => WhileLeading(Reconcile));
    }

    private bool WhileLeading(Action action)
    {
        if (!leadership.HasEnded)
        {
            action();
        }

        return !leadership.HasEnded;
    }

    private AutopilotInputs GatherInputs() =>
        NomadContext.InputsOf(process.Number, leadership.Tip, members.All, new(Now.Nanos), _firstStateTime);

    private void CheckHealth(bool needsAll, Action? done)
    {
        AutopilotInputs inputs = GatherInputs();
        GossipUpdate[] queried = [.. members.All.Where(static one => one.Status != GossipStatus.Left)];
        List<KeyValuePair<ServerId, ServerStats>> fetched = [];
        bool isDone = false;
        foreach (GossipUpdate server in queried)
        {
            context.Network.Call(
                process, server.Subject, agent => ServeStats(server, agent),
                failed: () => process.Connections.Remove(server.Subject));
        }

        process.After(_statsTimeout, () => Finish(true));

        Action ServeStats(GossipUpdate server, NomadAgent agent)
        {
            // The first request after a server's restart fails on the old connection.
            if (process.Connections.Remove(server.Subject, out AgentProcess? old) && old != agent.Process)
            {
                return static () => { };
            }

            process.Connections.Add(server.Subject, agent.Process);
            ServerStats stats = agent.Elections.Stats;
            return () =>
            {
                fetched.Add(new(server.Tags.Id, stats));
                Finish(fetched.Count == queried.Length);
            };
        }

        void Finish(bool isComplete)
        {
            if (isComplete && !isDone && !leadership.HasEnded)
            {
                isDone = true;
                if (!needsAll || fetched.Count == queried.Length)
                {
                    Publish(inputs with { FetchedStats = [.. fetched] });
                }

                done?.Invoke();
            }
        }
    }

    private void Publish(AutopilotInputs inputs)
    {
        AutopilotState state = AutopilotEngine.ComputeState(inputs, State, context.Promoter).State!;
        SortedDictionary<ServerId, WallTime> firstSeen = [];
        foreach (AutopilotServerState server in state.Servers)
        {
            ServerId id = server.Server.Id;
            firstSeen[id] = _firstSeen.GetValueOrDefault(id, inputs.Now);
            if (!server.Health.Healthy && State?.Find(id) is not { Health.Healthy: false })
            {
                EventReason reason = AutopilotEngine.HealthReasonOf(inputs, server);
                string text = $"{server.Server.Name} is unhealthy: {reason.Text}";
                context.Raise(new(ServerEventKind.HealthChanged, text, id) { Reason = reason });
            }
        }

        _firstSeen = firstSeen;
        _firstStateTime = state.FirstStateTime;
        State = state with
        {
            Servers = [.. state.Servers.Select(one => one with { Health = new(one.Health.Healthy, firstSeen[one.Server.Id]) })],
        };
    }

    private void Reconcile()
    {
        Execute(AutopilotEngine.Reconcile(GatherInputs(), State, context.Promoter));
        Execute(AutopilotEngine.PruneDeadServers(GatherInputs(), State, context.Promoter));
    }

    private void Execute(ReconcilePlan plan)
    {
        foreach (AutopilotRefusal refusal in plan.Refusals)
        {
            // A server unknown to gossip has no name, so the reason contains its id.
            string message = leadership.Tip.RaftConfig.TryFind(refusal.Server, out ConfiguredServer configured)
                ? refusal.Reason.Replace(
                    configured.Id.Value, $"s{NomadAddresses.NumberAt(configured.Address)}", StringComparison.Ordinal)
                : refusal.Reason;
            context.Raise(new(ServerEventKind.Autopilot, message, refusal.Server) { Code = refusal.Code });
        }

        foreach (AutopilotAction action in plan.Actions)
        {
            if (leadership.Tip.RaftConfig.TryFind(action.Server, out ConfiguredServer server))
            {
                EventCode code = new(Execute(action.Kind, server), EventPhase.Issued, action.ReasonCode);
                context.Raise(
                    new(ServerEventKind.Autopilot, action.Reason, server.Id) { Code = code, Reason = new(action.Reason) });
            }
        }
    }

    private EventAction Execute(AutopilotActionKind kind, ConfiguredServer server)
    {
        switch (kind)
        {
            case AutopilotActionKind.Promote:
                leadership.SetSuffrage(server.Id, Suffrage.Voter);
                return EventAction.Promote;
            case AutopilotActionKind.Demote:
                leadership.SetSuffrage(server.Id, Suffrage.NonVoter);
                return EventAction.Demote;
            case AutopilotActionKind.RemoveStale:
                leadership.Remove(member => member.Id == server.Id);
                return EventAction.RemoveStale;
            case AutopilotActionKind.RemoveFailed:
                // The leader removes it when gossip reports that it has left.
                members.SetStatus(NomadAddresses.NumberAt(server.Address), GossipStatus.Left);
                return EventAction.RemoveFailed;
            default:
                leadership.Transfer(server.Address);
                return EventAction.TransferLeadership;
        }
    }
}
