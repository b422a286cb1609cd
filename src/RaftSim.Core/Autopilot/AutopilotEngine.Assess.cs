namespace RaftSim.Autopilot;

// A one-shot assessment of a cluster that RaftSim does not run.
public static partial class AutopilotEngine
{
    /// <summary>
    /// Computes health, failure tolerance and the next actions for any cluster, by the rules of RaftSim's own servers. It plans
    /// nothing without a live quorum. Throws <see cref="ArgumentException"/> if a name is empty or duplicated, or unless exactly
    /// one server is the leader, and it is a live voter.
    /// </summary>
    /// <param name="servers">All servers of the cluster's configuration.</param>
    /// <param name="config">The settings. Default: <see cref="AutopilotConfig.Default"/>.</param>
    public static AutopilotAssessment Assess(IReadOnlyList<ObservedServer> servers, AutopilotConfig? config = null)
    {
        ArgumentNullException.ThrowIfNull(servers);
        if (Validate(servers) is { } error)
        {
            throw new ArgumentException(error, nameof(servers));
        }

        ObservedServer[] sorted = [.. servers.OrderBy(static server => new ServerId(server.Name))];
        config ??= AutopilotConfig.Default;
        List<string> refusals = config.DisableUpgradeMigration ? [] : [.. InvalidVersions(sorted)];
        AutopilotInputs inputs = InputsOf(sorted, refusals.Count > 0 ? config with { DisableUpgradeMigration = true } : config);
        AutopilotState previous = new()
        {
            Servers =
            [
                .. sorted.Zip(inputs.KnownServers, (observed, known) => new AutopilotServerState
                {
                    Server = known,
                    Health = new(Healthy: true, StableSince: inputs.Now + (Duration.Zero - observed.HealthyFor)),
                }),
            ],
        };
        RoundPreview round = new(inputs, previous);
        AutopilotState state = round.State;
        SortedDictionary<string, string> unhealthy = new(StringComparer.Ordinal);
        foreach (AutopilotServerState server in state.Servers.Where(static server => !server.Health.Healthy))
        {
            unhealthy[server.Server.Name] = ExplainHealth(inputs, server);
        }

        if (servers.Count(static server => server is { IsVoter: true, IsAlive: true }) < Quorum(state.Voters.Count))
        {
            return new(state, unhealthy, [], ["planned nothing: fewer than a quorum of the voters are alive"]);
        }

        // Pruning waits for a round without promotions, demotions or transfers.
        List<AutopilotAction> changes = Recheck(round.PlanChanges(), round, refusals);
        List<AutopilotAction> actions = changes.Count > 0 ? changes : Recheck(round.PlanRemovals(), round, refusals);
        return new(state, unhealthy, actions, refusals);
    }

    // Returns the actions that a real round would issue, and adds the others to the refusals.
    private static List<AutopilotAction> Recheck(ReconcilePlan plan, RoundPreview round, List<string> refusals)
    {
        List<AutopilotAction> issued = [];
        refusals.AddRange(plan.Refusals.Select(static refusal => refusal.Reason));
        foreach (AutopilotAction action in plan.Actions.DistinctBy(static action => (action.Kind, action.Name)))
        {
            if (round.TryApply(action, out DecisionReason refusal))
            {
                issued.Add(action);
            }
            else
            {
                refusals.Add($"did not {AutopilotDriver.VerbForms(action.Kind).Do} {action.Name}: {refusal.Text}");
            }
        }

        return issued;
    }

    // An invalid version sorts first, so a migration would take that server for an old one.
    private static IEnumerable<string> InvalidVersions(ObservedServer[] servers) =>
        from server in servers
        where server.Version.Length > 0 && !UpgradeVersion.Parse(server.Version).IsValid
        select $"planned no upgrade migration: Version \"{server.Version}\" of {server.Name} must be a version such as 1.2.3";

    private static string? Validate(IReadOnlyList<ObservedServer> servers)
    {
        SortedSet<string> names = new(StringComparer.Ordinal);
        foreach (ObservedServer observed in servers)
        {
            if (string.IsNullOrEmpty(observed.Name) || !names.Add(observed.Name))
            {
                return $"Name \"{observed.Name}\": must not be empty or repeated";
            }
        }

        return servers.Where(static server => server.IsLeader).ToArray() switch
        {
            [{ IsAlive: true, IsVoter: true }] => null,
            [var leader] => $"the leader \"{leader.Name}\": must be alive and a voter",
            var leaders => $"{leaders.Length} servers have IsLeader: exactly one must",
        };
    }

    private static AutopilotInputs InputsOf(ObservedServer[] servers, AutopilotConfig config)
    {
        ObservedServer leader = servers.First(static server => server.IsLeader);
        ulong index = leader.LastIndex ?? servers.Max(static server => server.LastIndex) ?? 1;
        ulong term = leader.LastTerm ?? servers.Max(static server => server.LastTerm) ?? 1;

        // Only time differences matter. Autopilot has run for long enough that the stabilization time applies.
        WallTime now = new(0);
        return new()
        {
            Now = now,
            FirstStateTime = new(-long.MaxValue),
            Config = config,
            RaftServers =
            [
                .. servers.Select(static server =>
                    new RaftServer(
                        new(server.Name), new(server.Name), server.IsVoter ? RaftSuffrage.Voter : RaftSuffrage.NonVoter)),
            ],
            KnownServers = [.. servers.Select(KnownServerOf)],
            Leader = new(leader.Name),
            IsLeader = true,
            LastIndex = new(index),
            LastTerm = new(term),
            FetchedStats =
            [
                .. servers.Select(server => KeyValuePair.Create(
                    new ServerId(server.Name),
                    new ServerStats(server.LastContact, new(server.LastTerm ?? term), new(server.LastIndex ?? index)))),
            ],
        };
    }

    private static AutopilotServer KnownServerOf(ObservedServer server) => new()
    {
        Id = new(server.Name),
        Name = server.Name,
        NodeStatus = server.IsAlive ? NodeStatus.Alive : NodeStatus.Failed,
        Version = server.Version,
        RaftVersion = 3,
        Meta = new SortedDictionary<string, string>(StringComparer.Ordinal)
        {
            [ServerTraits.ZoneTag] = server.Zone,
            [ServerTraits.NonVoterTag] = server.IsReadReplica ? "1" : "0",
        },
    };
}
