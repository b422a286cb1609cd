using RaftSim.Server;

namespace RaftSim.Wire;

/// <summary>Converts parts of a leader's roster to and from their generated classes.</summary>
internal static class RosterMap
{
    public static Proto.RosterPart To(RosterDelta part) =>
        new() { Since = part.Since, Through = part.Through, Members = { part.Members.Select(To) } };

    public static RosterDelta From(Proto.RosterPart part)
    {
        WireText.CheckCount(part.Members.Count, "members");
        return new(part.Since, part.Through, [.. part.Members.Select(From)]);
    }

    private static Proto.RosterMember To(AgentMember member)
    {
        Proto.RosterMember result = new()
        {
            Id = member.Id.ToString(),
            Node = member.Node,
            Address = member.Address.ToString(),
            Status = EnumMap.To(member.Status),
            Region = member.Region,
            Version = member.Version,
            RaftProtocol = member.RaftProtocol,
        };
        WireText.AddTags(result.Meta, member.Meta);
        return result;
    }

    private static AgentMember From(Proto.RosterMember member) =>
        new(WireText.Id(member.Id), member.Node, WireText.Address(member.Address), EnumMap.From(member.Status))
        {
            Region = member.Region,
            Version = member.Version,
            RaftProtocol = member.RaftProtocol,
            Meta = WireText.Tags(member.Meta),
        };
}
