namespace RaftSim.Autopilot;

/// <summary>A server as the policy sees it.</summary>
/// <param name="Position">Its position in the state's list of servers.</param>
/// <param name="State">What autopilot knows about it.</param>
/// <param name="Zone">Its zone; empty if it has no zone.</param>
/// <param name="Version">The version that upgrades compare.</param>
/// <param name="IsReplica">Whether it must never vote.</param>
/// <param name="IsStable">Whether it has been healthy for long enough to be promoted.</param>
internal sealed record PolicyServer(
    int Position, AutopilotServerState State, string Zone, UpgradeVersion Version, bool IsReplica, bool IsStable)
{
    /// <summary>Whether it runs the newest version of the cluster, as far as is known.</summary>
    public bool IsNewest { get; set; }

    /// <inheritdoc cref="AutopilotEngine.IsOnlyApplyStalled"/>
    public bool IsOnlyApplyStalled { get; init; }

    public ServerId Id => State.Server.Id;

    public string Name => AutopilotEngine.NameOf(State.Server);

    public bool IsVoter => State.HasVotingRights;

    public bool IsHealthy => State.Health.Healthy;

    public bool IsLeader => State.State == RaftState.Leader;

    public bool IsAlive => State.Server.NodeStatus == NodeStatus.Alive;

    /// <summary>
    /// Whether the server's version and tags are known. A new leader learns those of the other servers only after a while. Until
    /// then it must not base any decision on their absence.
    /// </summary>
    public bool HasMetadata => State.Server.Version.Length > 0;

    /// <summary>Whether it can be promoted now.</summary>
    public bool IsPromotable => State.State == RaftState.NonVoter && IsStable && HasMetadata;
}

/// <summary>
/// All servers of a state as the policy sees them, sorted by <see cref="AutopilotEngine.CompareVoters"/>, best first.
/// </summary>
internal sealed class PolicyView
{
    private PolicyView(
        AutopilotConfig config, IReadOnlyList<PolicyServer> servers, UpgradeVersion? target, UpgradeStart upgrade)
    {
        Upgrade = UpgradeVoters.StartOf(upgrade, servers, target);
        Config = config;
        Servers = servers;
        Target = target;
    }

    public AutopilotConfig Config { get; }

    public IReadOnlyList<PolicyServer> Servers { get; }

    /// <summary>The start of the upgrade, if one is in progress.</summary>
    public UpgradeStart Upgrade { get; }

    /// <summary>The newest version; <see langword="null"/> without servers.</summary>
    public UpgradeVersion? Target { get; }

    public PolicyServer? Leader => Servers.Count > 0 && Servers[0].IsLeader ? Servers[0] : null;

    /// <summary>The servers that may vote: all except read replicas.</summary>
    public IEnumerable<PolicyServer> Eligible => Servers.Where(static server => !server.IsReplica);

    /// <summary>The number of zones, where each voter without a zone counts as one.</summary>
    public int ZoneCount => ByZone(Eligible).Count() + Eligible.Count(static server => server is { IsVoter: true, Zone: "" });

    /// <summary>
    /// Groups the servers that have a zone by that zone, in ordinal order of the names. Each group keeps the given order.
    /// </summary>
    public static IEnumerable<IGrouping<string, PolicyServer>> ByZone(IEnumerable<PolicyServer> servers) => servers
        .Where(static server => server.Zone.Length > 0)
        .GroupBy(static server => server.Zone, StringComparer.Ordinal)
        .OrderBy(static zone => zone.Key, StringComparer.Ordinal);

    public static PolicyView Of(AutopilotInputs inputs, AutopilotConfig config, AutopilotState state)
    {
        Duration stabilization = AutopilotEngine.EffectiveStabilizationTime(config, inputs.Now, state.FirstStateTime);
        var servers = new PolicyServer[state.Servers.Count];
        UpgradeVersion? target = null;
        var versions = new SortedDictionary<string, UpgradeVersion>(StringComparer.Ordinal);
        for (int i = 0; i < servers.Length; i++)
        {
            AutopilotServerState server = state.Servers[i];
            // Parses each version once, because many servers share a few versions.
            string text = ServerTraits.VersionTextOf(server.Server, config);
            if (!versions.TryGetValue(text, out UpgradeVersion? version))
            {
                version = UpgradeVersion.Parse(text);
                versions.Add(text, version);
                bool isNewer = target is null || UpgradeVersion.Compare(version, target) > 0;
                if (isNewer && text.Length > 0)
                {
                    target = version;
                }
            }

            servers[i] = new(
                i,
                server,
                ServerTraits.ZoneOf(server.Server, config),
                version,
                ServerTraits.IsReadReplica(server.Server),
                AutopilotEngine.IsStable(server.Health, inputs.Now, stabilization))
            {
                IsOnlyApplyStalled = AutopilotEngine.IsOnlyApplyStalled(inputs, server),
            };
        }

        for (int i = 0; i < servers.Length; i++)
        {
            servers[i].IsNewest = !servers[i].HasMetadata || UpgradeVersion.Compare(servers[i].Version, target!) == 0;
        }

        Array.Sort(servers, static (left, right) => AutopilotEngine.CompareVoters(left.State, right.State));
        return new(config, servers, target, inputs.Upgrade);
    }
}
