namespace RaftSim.Autopilot;

// Explains the current state with a dry run: it plans the next round with the same functions as RunActions, changes nothing, and
// reports the outcome.
public sealed partial class AutopilotDriver
{
    /// <summary>
    /// Explains how autopilot sees every server now, and what it would do if the next round were now and all its
    /// actions succeeded. Events are not included, because the caller that takes them has them already.
    /// </summary>
    /// <param name="view">The current inputs.</param>
    /// <param name="now">The time.</param>
    public AutopilotExplanation Explain(AutopilotInputs view, MonoTime now)
    {
        ArgumentNullException.ThrowIfNull(view);
        if (!IsRunning)
        {
            return new() { Time = view.Now, Problem = "autopilot is not running on this leader yet" };
        }

        AutopilotInputs inputs = Complete(view, _stateLogEnd, []);
        AutopilotState? state = BroughtUpTo(inputs);
        Outlook outlook = Foresee(inputs, state);
        return new()
        {
            Time = view.Now,
            FirstStateTime = State?.FirstStateTime ?? WallTime.None,
            StateTime = _stateTime,
            NextRound = After(MonoTime.Max(now, _nextReconcile) - now, view.Now),
            Problem = ProblemOf(inputs, outlook),
            Servers = state is null
                ? []
                : [.. state.Servers.Select(server => Explain(inputs, server, outlook))],
        };
    }

    private static ServerExplanation Explain(AutopilotInputs inputs, AutopilotServerState server, Outlook outlook) => new()
    {
        Id = server.Server.Id,
        Name = server.Server.Name,
        Address = server.Server.Address,
        State = server.State,
        Health = server.Health,
        HealthReason = AutopilotEngine.ExplainHealth(inputs, server),
        Outlook = outlook.Of(server.Server.Id) is { Length: > 0 } line ? line : "nothing to do",
        IsOwedVote = outlook.OwedVotes.Contains(server.Server.Id),
    };

    private static string ProblemOf(AutopilotInputs inputs, Outlook outlook)
    {
        if (inputs.Config is null)
        {
            return "there is no autopilot configuration yet";
        }

        return inputs.ReconciliationEnabled ? outlook.Error : "reconciliation is off";
    }

    private Outlook Foresee(AutopilotInputs inputs, AutopilotState? state)
    {
        Outlook outlook = new();
        if (_inFlight is { } action)
        {
            outlook.Add(action.Server, $"{Words(action.Kind).Doing} {NameOf(action)}: {action.Reason}");
        }

        ReconcilePlan changes = AutopilotEngine.Reconcile(inputs, state, _promoter);
        AutopilotInputs changed = Foresee(changes, inputs, state, outlook);
        outlook.Error = changes.Error;
        ForeseeRemovals(changed, outlook);
        ForeseePromotions(inputs, state, outlook);
        return outlook;
    }

    // Explains why a dead server stays when no plan mentions it: the policy exempts it, or dead server cleanup is disabled.
    private void ForeseeRemovals(AutopilotInputs inputs, Outlook outlook)
    {
        AutopilotState? state = BroughtUpTo(inputs);
        Foresee(OnlyShown(AutopilotEngine.PruneDeadServers(inputs, state, _promoter)), inputs, state, outlook);
        if (state is null || !inputs.ReconciliationEnabled || inputs.Config is not { } config)
        {
            return;
        }

        string why = config.CleanupDeadServers ? "the policy does not allow its removal" : "dead server cleanup is off";
        DeadServers dead = AutopilotEngine.ClassifyDead(inputs.RaftServers, inputs.KnownServers);
        SortedSet<ServerId> ids =
            [.. dead.StaleNonVoters, .. dead.StaleVoters, .. dead.FailedNonVoters, .. dead.FailedVoters];
        foreach (AutopilotServerState server in state.Servers)
        {
            ServerId id = server.Server.Id;
            if (ids.Contains(id) && outlook.Of(id).Length == 0)
            {
                outlook.Add(id, $"kept {AutopilotEngine.NameOf(server.Server)}: {why}");
            }
        }
    }

    // Finds the servers that still have to become healthy or stable: those that the policy would promote if every non-voter had
    // always been healthy.
    private void ForeseePromotions(AutopilotInputs inputs, AutopilotState? state, Outlook outlook)
    {
        if (state is null || inputs.Config is not { } config)
        {
            return;
        }

        AutopilotState healthy = state with
        {
            Servers = [.. state.Servers.Select(server => server.HasVotingRights
                ? server : server with { Health = new(true, WallTime.None) })],
        };
        Duration least = AutopilotEngine.EffectiveStabilizationTime(config, inputs.Now, state.FirstStateTime);
        foreach (AutopilotAction action in AutopilotEngine.Reconcile(inputs, healthy, _promoter).Actions)
        {
            if (action.Kind == AutopilotActionKind.Promote && outlook.OwedVotes.Add(action.Server)
                && outlook.Of(action.Server).Length == 0 && state.Find(action.Server) is { Health: var health }
                && !AutopilotEngine.IsStable(health, inputs.Now, least))
            {
                outlook.Add(action.Server, health.Healthy
                    ? $"will be promoted: healthy for {Whole(inputs.Now - health.StableSince)} of the required {least}"
                    : "will be promoted once it is healthy");
            }
        }
    }

    // Applies a plan hypothetically and returns the resulting view. The policy has just made the plan and is not consulted again
    // before each action, because it would examine the whole cluster each time. The voters are recounted, though.
    private AutopilotInputs Foresee(ReconcilePlan plan, AutopilotInputs inputs, AutopilotState? state, Outlook outlook)
    {
        foreach (AutopilotRefusal refusal in plan.Refusals)
        {
            outlook.Add(refusal.Server, refusal.Reason);
        }

        // A plan may list a server twice, and the in-flight action is explained already.
        SortedSet<ServerId> seen = _inFlight is null ? [] : [_inFlight.Server];
        SortedDictionary<ServerId, RaftSuffrage?> changes = [];
        var servers = new ById<AutopilotServerState>(state?.Servers ?? [], static server => server.Server.Id);
        VoteCount votes = VoteCount.Of(inputs, state);
        foreach (AutopilotAction action in plan.Actions)
        {
            if (!seen.Add(action.Server) || !servers.TryFind(action.Server, out AutopilotServerState? server))
            {
                continue;
            }

            Why why = WhyNotForeseen(action, server, inputs, votes);
            string toDo = $"{Words(action.Kind).Do} {NameOf(action)}";
            if (!why.IsNone)
            {
                outlook.Add(action.Server, $"will not {toDo}: {why}");
                continue;
            }

            outlook.Add(action.Server, $"will {toDo} in the next round: {action.Reason}");
            if (action.Kind != AutopilotActionKind.TransferLeadership)
            {
                RaftSuffrage? suffrage = action.Kind switch
                {
                    AutopilotActionKind.Promote => RaftSuffrage.Voter,
                    AutopilotActionKind.Demote => RaftSuffrage.NonVoter,
                    _ => null,
                };
                changes[action.Server] = suffrage;
                int vote = (suffrage == RaftSuffrage.Voter ? 1 : 0) - (server.HasVotingRights ? 1 : 0);
                votes = votes.With(vote, server.Server.NodeStatus == NodeStatus.Alive, server.Health.Healthy);
            }
        }

        return After(changes, inputs);
    }

    private static Why WhyNotForeseen(
        AutopilotAction action, AutopilotServerState server, AutopilotInputs inputs, VoteCount votes) => action.Kind switch
        {
            AutopilotActionKind.Promote => Why.None,
            AutopilotActionKind.Demote => ActionRecheck.WhyNotDemoted(server, votes),
            AutopilotActionKind.TransferLeadership => ActionRecheck.WhyNotLeader(inputs, server),
            _ when server.State == RaftState.Leader => new(ReasonCode.IsLeader, "it is the leader"),
            _ => server.HasVotingRights ? votes.WhyNotRemoved(inputs.Config!.MinQuorum) : Why.None,
        };

    // Applies changes of suffrage; a server without any suffrage is removed.
    private static AutopilotInputs After(SortedDictionary<ServerId, RaftSuffrage?> changes, AutopilotInputs inputs)
    {
        var servers = new List<RaftServer>(inputs.RaftServers.Count);
        foreach (RaftServer server in inputs.RaftServers)
        {
            if (!changes.TryGetValue(server.Id, out RaftSuffrage? suffrage))
            {
                servers.Add(server);
            }
            else if (suffrage is { } changed)
            {
                servers.Add(server with { Suffrage = changed });
            }
        }

        return inputs with { RaftServers = servers };
    }

    // Clamps the result, because a long interval may exceed the range of the clock.
    private static WallTime After(Duration span, WallTime time) =>
        new((long)Int128.Min((Int128)time.UnixNanos + span.Nanos, long.MaxValue));

    // Rounds down to whole seconds, which is precise enough for a reader.
    private static Duration Whole(Duration span) => Duration.Seconds(span.Nanos / Duration.Seconds(1).Nanos);

    // Collects the explanation lines for each server, in the order in which they are added.
    private sealed class Outlook
    {
        private readonly SortedDictionary<ServerId, string> _lines = [];

        public string Error { get; set; } = "";

        public SortedSet<ServerId> OwedVotes { get; } = [];

        public string Of(ServerId server) => _lines.GetValueOrDefault(server, "");

        public void Add(ServerId server, string line) =>
            _lines[server] = _lines.TryGetValue(server, out string? before) ? $"{before}; {line}" : line;
    }
}
