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
            ServerLabel? named = labels.Count(other => other.Node == label.Node) == 1 ? label : null;
            foreach (string name in (string[])[label.Node, label.Node.Split('.')[0]])
            {
                Means(name, named, new ServerChoice(name, labels, toRemove: true));
                Means(name, named, new ServerChoice(name, [nameless, .. labels]));
                Means(name, null, new ServerChoice(name, [nameless, .. labels], toRemove: true));
            }

            Means(label.Id, labels.First(other => other.Id == label.Id), new ServerChoice(label.Id, labels, toRemove: true));
            Means(label.Address, label, new ServerChoice(label.Address, [nameless, .. labels], toRemove: true));
        }

        foreach (string text in (string[])["", "nobody", nameless.Node])
        {
            place.Require(new ServerChoice(text, [nameless, .. labels], toRemove: true).IsUnknown, $"\"{text}\" means a server");
        }

        void Means(string text, ServerLabel? meant, ServerChoice choice) => place.Require(
            choice.Server == meant && !choice.IsUnknown,
            $"{text} means {choice.Server?.Id ?? "none"}, not {meant?.Id ?? "several"}");
    }
}
