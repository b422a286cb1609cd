using System.Globalization;
using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Simulation.Stories;

namespace RaftSim.Simulation.Scenarios;

/// <summary>A condition on the state of a world, which a scenario expects or forbids.</summary>
/// <param name="who">Finds servers.</param>
internal sealed class ScenarioCondition(ScenarioWho who)
{
    private const string Below = "below";

    private static readonly string[] _forms =
    [
        "leader", "leader WHO", "no-leader", "healthy", "unhealthy", "tolerance N, that is, at least N", "tolerance below N",
        "committed N, that is, at least N entries", "voters N", "voters below N", "servers N", "vote WHO...", "no-vote WHO...",
        "removed WHO...", "version VERSION",
    ];

    private static readonly string[] _names =
        [.. _forms.Select(static form => form.Split(' ', ',')[0]).Distinct(StringComparer.Ordinal)];

    /// <summary>The words with which a condition can start.</summary>
    public static ReadOnlySpan<string> Names => _names;

    /// <summary>Evaluates the condition. Returns null if it holds, and otherwise the actual state.</summary>
    public Func<SimWorld, string?> WhyNot { get; private set; } = _ => null;

    /// <summary>Parses a condition.</summary>
    public Problem? TryRead(string[] words)
    {
        words = words is ["no", "leader"] ? ["no-leader"] : words;
        int count = 0;
        string last = words.Length > 0 ? words[^1] : "";
        bool isCount = words.Length is 2 or 3
            && int.TryParse(last, NumberStyles.None, CultureInfo.InvariantCulture, out count);
        switch (words)
        {
            case [ScenarioWho.Leader]:
                return As(world => world.Leader is null ? "there is no leader" : null);
            case [ScenarioWho.Leader, string word]:
                return who.TryFind(word, out Func<SimWorld, int> find)
                    ?? As(world => world.Leader == find(world) ? null : WhoLeads(world) ?? "no server is the leader");
            case ["no-leader"]:
                return As(WhoLeads);
            case ["healthy"]:
                return ByState((world, state) => state.Healthy ? null : Unhealthy(world, state));
            case ["unhealthy"]:
                return As(world => StateOf(world) is { Healthy: true } ? "every server is healthy" : null);
            case ["tolerance", _] when isCount:
                return ByState((_, state) => state.FailureTolerance >= count ? null : $"it is {state.FailureTolerance}");
            case ["tolerance", Below, _] when isCount:
                return As(world => StateOf(world) is { } state && state.FailureTolerance >= count
                    ? $"it is {state.FailureTolerance}"
                    : null);
            case ["committed", _] when isCount:
                return As(world => world.Committed.Value >= (ulong)count ? null : $"{world.Committed} are committed");
            case ["voters", _] when isCount:
                return ByVotes((_, votes) => votes.VoterCount == count ? null : $"there are {votes.VoterCount}");
            case ["voters", Below, _] when isCount:
                return ByVotes((_, votes) => votes.VoterCount < count ? null : $"there are {votes.VoterCount}");
            case ["servers", _] when isCount:
                return ByVotes((_, votes) => votes.Servers.Length == count ? null : $"there are {votes.Servers.Length}");
            case ["version", string version] when UpgradeVersion.Parse(version).IsValid:
                return ByState((world, state) => OtherVersions(world, state, version));
            case ["vote" or "no-vote" or "removed", _, ..]:
                return Standing(words);
            default:
                return new($"the conditions are: {string.Join("; ", _forms)}",
                    words.Length > 0 && !_names.Contains(words[0], StringComparer.Ordinal) ? words[0] : last, _names);
        }
    }

    private Problem? Standing(string[] words) => who.TryFindAll(words.AsSpan(1), out Func<SimWorld, int[]> find)
        ?? ByVotes((world, votes) =>
        {
            int[] others = [.. find(world).Where(server => !Stands(words[0], votes, world.Status(server).Self))];
            string isSo = words[0] switch { "vote" => "no vote", "no-vote" => "a vote", _ => "not been removed" };
            return others.Length == 0
                ? null
                : $"{StoryText.Join([.. others.Select(world.NameOf)])} {(others.Length > 1 ? "have" : "has")} {isSo}";
        });

    private static bool Stands(string word, Configuration votes, ServerId server) => word switch
    {
        "vote" => votes.IsVoter(server),
        "no-vote" => !votes.IsVoter(server),
        _ => !votes.Contains(server),
    };

    private Problem? As(Func<SimWorld, string?> whyNot)
    {
        WhyNot = whyNot;
        return null;
    }

    private static string? WhoLeads(SimWorld world) =>
        world.Leader is int leader ? $"{world.NameOf(leader)} is the leader" : null;

    private Problem? ByState(Func<SimWorld, AutopilotState, string?> whyNot) => As(world => (world.Leader, StateOf(world)) switch
    {
        (null, _) => "there is no leader",
        (_, { } state) => whyNot(world, state),
        _ => "the leader has not checked the cluster's health yet",
    });

    private Problem? ByVotes(Func<SimWorld, Configuration, string?> whyNot) => As(world =>
        world.Leader is int leader ? whyNot(world, world.Status(leader).Configuration) : "there is no leader");

    private static AutopilotState? StateOf(SimWorld world) =>
        world.Leader is int leader ? world.Node(leader).AutopilotState : null;

    private static string Unhealthy(SimWorld world, AutopilotState state)
    {
        string[] names =
        [
            .. state.Servers.Where(server => !server.Health.Healthy).Select(server => world.NameOf(server.Server.Id)),
        ];
        return $"{StoryText.Join(names)} {(names.Length > 1 ? "are" : "is")} unhealthy";
    }

    private static string? OtherVersions(SimWorld world, AutopilotState state, string version)
    {
        UpgradeVersion wanted = UpgradeVersion.Parse(version);
        AutopilotServerState? other = state.Servers.FirstOrDefault(server => server.HasVotingRights
            && UpgradeVersion.Compare(UpgradeVersion.Parse(server.Server.Version), wanted) != 0);
        return other is null ? null : $"{world.NameOf(other.Server.Id)} votes and runs {other.Server.Version}";
    }
}
