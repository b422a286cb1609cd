using System.Globalization;
using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Simulation.Stories;

namespace RaftSim.Simulation.Scenarios;

/// <summary>A condition on the state of a cluster, which a scenario expects or forbids.</summary>
/// <param name="who">Resolves server names.</param>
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
    public Func<Stage, string?> WhyNot { get; private set; } = _ => null;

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
                return As(stage => stage.Leader is null ? "there is no leader" : null);
            case [ScenarioWho.Leader, string word]:
                return who.TryFind(word, out Func<Stage, int> find)
                    ?? As(stage => stage.Leader == find(stage) ? null : WhoLeads(stage) ?? "no server is the leader");
            case ["no-leader"]:
                return As(WhoLeads);
            case ["healthy"]:
                return ByState((stage, state) => state.Healthy ? null : Unhealthy(stage, state));
            case ["unhealthy"]:
                return As(stage => stage.Health is { Healthy: true } ? "every server is healthy" : null);
            case ["tolerance", _] when isCount:
                return ByState((_, state) => state.FailureTolerance >= count ? null : $"it is {state.FailureTolerance}");
            case ["tolerance", Below, _] when isCount:
                return As(stage => stage.Health is { } state && state.FailureTolerance >= count
                    ? $"it is {state.FailureTolerance}"
                    : null);
            case ["committed", _] when isCount:
                return As(stage => stage.Committed.Value >= (ulong)count ? null : $"{stage.Committed} are committed");
            case ["voters", _] when isCount:
                return ByVotes((_, votes) => votes.VoterCount == count ? null : $"there are {votes.VoterCount}");
            case ["voters", Below, _] when isCount:
                return ByVotes((_, votes) => votes.VoterCount < count ? null : $"there are {votes.VoterCount}");
            case ["servers", _] when isCount:
                return ByVotes((_, votes) => votes.Servers.Length == count ? null : $"there are {votes.Servers.Length}");
            case ["version", string version] when UpgradeVersion.Parse(version).IsValid:
                return ByState((stage, state) => OtherVersions(stage, state, version));
            case ["vote" or "no-vote" or "removed", _, ..]:
                return Standing(words);
            default:
                return new($"the conditions are: {string.Join("; ", _forms)}",
                    words.Length > 0 && !_names.Contains(words[0], StringComparer.Ordinal) ? words[0] : last, _names);
        }
    }

    private Problem? Standing(string[] words) => who.TryFindAll(words.AsSpan(1), out Func<Stage, int[]> find)
        ?? ByVotes((stage, votes) =>
        {
            int[] others = [.. find(stage).Where(server => !Stands(words[0], votes, stage.IdOf(server)))];
            string isSo = words[0] switch { "vote" => "no vote", "no-vote" => "a vote", _ => "not been removed" };
            return others.Length == 0
                ? null
                : $"{StoryText.Join([.. others.Select(stage.NameOf)])} {(others.Length > 1 ? "have" : "has")} {isSo}";
        });

    private static bool Stands(string word, Configuration votes, ServerId server) => word switch
    {
        "vote" => votes.IsVoter(server),
        "no-vote" => !votes.IsVoter(server),
        _ => !votes.Contains(server),
    };

    private Problem? As(Func<Stage, string?> whyNot)
    {
        WhyNot = whyNot;
        return null;
    }

    private static string? WhoLeads(Stage stage) =>
        stage.Leader is int leader ? $"{stage.NameOf(leader)} is the leader" : null;

    private Problem? ByState(Func<Stage, AutopilotState, string?> whyNot) => As(stage => (stage.Leader, stage.Health) switch
    {
        (null, _) => "there is no leader",
        (_, { } state) => whyNot(stage, state),
        _ => "the leader has not checked the cluster's health yet",
    });

    private Problem? ByVotes(Func<Stage, Configuration, string?> whyNot) => As(stage =>
        stage.Votes is { } votes ? whyNot(stage, votes) : "there is no leader");

    private static string Unhealthy(Stage stage, AutopilotState state)
    {
        string[] names =
        [
            .. state.Servers.Where(server => !server.Health.Healthy).Select(server => stage.NameOf(server.Server.Id)),
        ];
        return $"{StoryText.Join(names)} {(names.Length > 1 ? "are" : "is")} unhealthy";
    }

    private static string? OtherVersions(Stage stage, AutopilotState state, string version)
    {
        UpgradeVersion wanted = UpgradeVersion.Parse(version);
        AutopilotServerState? other = state.Servers.FirstOrDefault(server => server.HasVotingRights
            && UpgradeVersion.Compare(UpgradeVersion.Parse(server.Server.Version), wanted) != 0);
        return other is null ? null : $"{stage.NameOf(other.Server.Id)} votes and runs {other.Server.Version}";
    }
}
