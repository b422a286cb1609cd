using RaftSim.Server;

namespace RaftSim.Simulation.Meetings;

/// <summary>
/// Names the servers that a leader lists, as operators do before they remove one or move leadership. Source: docs/CLI.md, "Naming
/// a server".
/// </summary>
internal static class Naming
{
    /// <summary>Requires that each id, address and name means its server, unless two have that name.</summary>
    public static void Require(MeetingPlace place, int leader)
    {
        ServerLabel[] labels =
        [
            .. place.Ask<AgentReply>(leader, new GetAgentRequest()).Members.Select(one =>
                new ServerLabel(one.Id.Value, one.Node, one.Address.Value, place.Random.Chance(1, 2) ? one.Region : "")),
        ];

        // A leader may not have heard the name of every member.
        ServerLabel nameless = new("1", "(unknown)", "nameless:4647");
        foreach (ServerLabel label in labels)
        {
            bool isUnique = labels.Count(other => string.Equals(other.Node, label.Node, StringComparison.Ordinal)) == 1;
            ServerLabel? named = isUnique ? label : null;
            foreach (string name in (string[])[label.Node, label.Node.Split('.')[0]])
            {
                Means(name, named, new ServerChoice(name, labels, toRemove: true));
                Means(name, named, new ServerChoice(name, [nameless, .. labels]));
                Means(name, null, new ServerChoice(name, [nameless, .. labels], toRemove: true));
            }

            ServerLabel first = labels.First(other => string.Equals(other.Id, label.Id, StringComparison.Ordinal));
            Means(label.Id, first, new ServerChoice(label.Id, labels, toRemove: true));
            Means(label.Address, label, new ServerChoice(label.Address, [nameless, .. labels], toRemove: true));
        }

        foreach (string text in (string[])["", "absent", nameless.Node])
        {
            place.Require(new ServerChoice(text, [nameless, .. labels], toRemove: true).IsUnknown, $"\"{text}\" means a server");
        }

        void Means(string text, ServerLabel? meant, ServerChoice choice) => place.Require(
            choice.Server == meant && !choice.IsUnknown,
            $"{text} means {choice.Server?.Id ?? "none"}, not {meant?.Id ?? "several"}");
    }
}
