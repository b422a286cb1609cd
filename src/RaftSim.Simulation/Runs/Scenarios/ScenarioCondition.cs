using System.Globalization;
using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Simulation.Scenarios;

/// <summary>A condition on the state of a cluster, which a scenario expects or forbids.</summary>
/// <param name="resolver">Resolves server names.</param>
internal sealed class ScenarioCondition(ServerResolver resolver)
{
    private const string Below = "below";

    private static readonly string[] _usages =
    [
        "leader", "leader WHO", "no-leader", "healthy", "unhealthy", "tolerance N, that is, at least N", "tolerance below N",
        "committed N, that is, at least N entries", "voters N", "voters below N", "servers N", "vote WHO...", "no-vote WHO...",
        "removed WHO...", "version VERSION",
    ];

    private static readonly string[] _names =
        [.. _usages.Select(static usage => usage.Split(' ', ',')[0]).Distinct(StringComparer.Ordinal)];

    /// <summary>The words with which a condition can start.</summary>
    public static ReadOnlySpan<string> Names => _names;

    /// <summary>Evaluates the condition. Returns null if it holds, and otherwise the actual state.</summary>
    public Func<SimBackend, string?> UnmetReason { get; private set; } = _ => null;

    /// <summary>Parses a condition.</summary>
    public LineError? TryRead(string[] words)
    {
        if (words is ["no", "leader"])
        {
            words = ["no-leader"];
        }

        int count = 0;
        string last = words.Length > 0 ? words[^1] : "";
        bool isCount = words.Length is 2 or 3
            && int.TryParse(last, NumberStyles.None, CultureInfo.InvariantCulture, out count);
        switch (words)
        {
            case [ServerResolver.Leader]:
                return Define(backend => backend.Leader is null ? "there is no leader" : null);
            case [ServerResolver.Leader, string word]:
                return resolver.TryFind(word, out Func<SimBackend, int> find)
                    ?? Define(backend => DescribeOtherLeader(backend, find));
            case ["no-leader"]:
                return Define(DescribeLeader);
            case ["healthy"]:
                return ByState((backend, state) => state.Healthy ? null : DescribeUnhealthy(backend, state));
            case ["unhealthy"]:
                return Define(backend => backend.Health is { Healthy: true } ? "every server is healthy" : null);
            case ["tolerance", _] when isCount:
                return ByState((_, state) => state.FailureTolerance >= count ? null : $"it is {state.FailureTolerance}");
            case ["tolerance", Below, _] when isCount:
                return Define(backend => backend.Health is { } state && state.FailureTolerance >= count
                    ? $"it is {state.FailureTolerance}"
                    : null);
            case ["committed", _] when isCount:
                return Define(backend => backend.Committed.Value >= (ulong)count ? null : $"{backend.Committed} are committed");
            case ["voters", _] when isCount:
                return ByConfig((_, config) => config.VoterCount == count ? null : $"there are {config.VoterCount}");
            case ["voters", Below, _] when isCount:
                return ByConfig((_, config) => config.VoterCount < count ? null : $"there are {config.VoterCount}");
            case ["servers", _] when isCount:
                return ByConfig((_, config) => config.Servers.Length == count ? null : $"there are {config.Servers.Length}");
            case ["version", string version] when UpgradeVersion.Parse(version).IsValid:
                return ByState((backend, state) => DescribeOtherVersion(backend, state, version));
            case ["vote" or "no-vote" or "removed", _, ..]:
                return ReadSuffrage(words);
            default:
                bool isUnknown = words.Length > 0 && !_names.Contains(words[0], StringComparer.Ordinal);
                return new($"the conditions are: {string.Join("; ", _usages)}", isUnknown ? words[0] : last, _names);
        }
    }

    private LineError? ReadSuffrage(string[] words) => resolver.TryFindAll(words.AsSpan(1), out Func<SimBackend, int[]> find)
        ?? ByConfig((backend, config) =>
        {
            int[] mismatches = [.. find(backend).Where(server => !HasSuffrage(words[0], config, backend.IdOf(server)))];
            string actual = words[0] switch { "vote" => "no vote", "no-vote" => "a vote", _ => "not been removed" };
            string names = NameList.Join([.. mismatches.Select(backend.NameOf)]);
            string verb = mismatches.Length > 1 ? "have" : "has";
            return mismatches.Length == 0 ? null : $"{names} {verb} {actual}";
        });

    private static bool HasSuffrage(string word, Configuration config, ServerId server) => word switch
    {
        "vote" => config.IsVoter(server),
        "no-vote" => !config.IsVoter(server),
        _ => !config.Contains(server),
    };

    private LineError? Define(Func<SimBackend, string?> unmetReason)
    {
        UnmetReason = unmetReason;
        return null;
    }

    private static string? DescribeLeader(SimBackend backend) =>
        backend.Leader is int leader ? $"{backend.NameOf(leader)} is the leader" : null;

    private static string? DescribeOtherLeader(SimBackend backend, Func<SimBackend, int> find) =>
        backend.Leader == find(backend) ? null : (DescribeLeader(backend) ?? "no server is the leader");

    private LineError? ByState(Func<SimBackend, AutopilotState, string?> unmetReason) =>
        Define(backend => (backend.Leader, backend.Health) switch
    {
        (null, _) => "there is no leader",
        (_, { } state) => unmetReason(backend, state),
        _ => "the leader has not checked the cluster's health yet",
    });

    private LineError? ByConfig(Func<SimBackend, Configuration, string?> unmetReason) => Define(backend =>
        backend.RaftConfig is { } config ? unmetReason(backend, config) : "there is no leader");

    private static string DescribeUnhealthy(SimBackend backend, AutopilotState state)
    {
        string[] names =
        [
            .. state.Servers.Where(server => !server.Health.Healthy).Select(server => backend.NameOf(server.Server.Id)),
        ];
        return $"{NameList.Join(names)} {(names.Length > 1 ? "are" : "is")} unhealthy";
    }

    private static string? DescribeOtherVersion(SimBackend backend, AutopilotState state, string version)
    {
        UpgradeVersion wanted = UpgradeVersion.Parse(version);
        AutopilotServerState? other = state.Servers.FirstOrDefault(server => server.HasVotingRights
            && UpgradeVersion.Compare(UpgradeVersion.Parse(server.Server.Version), wanted) != 0);
        return other is null ? null : $"{backend.NameOf(other.Server.Id)} votes and runs {other.Server.Version}";
    }
}
