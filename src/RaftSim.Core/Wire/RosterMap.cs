using RaftSim.Server;

namespace RaftSim.Wire;

/// <summary>Converts parts of a leader's roster to and from their generated classes.</summary>
internal static class RosterMap
{
    public static Proto.RosterPart To(RosterDelta delta) =>
        new() { Since = delta.Since, Through = delta.Through, Members = { delta.Members.Select(To) } };

    public static RosterDelta From(Proto.RosterPart delta)
    {
        WireStrings.CheckCount(delta.Members.Count, "members");
        return new(delta.Since, delta.Through, [.. delta.Members.Select(From)]);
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
        if (member.CodeVersion is { } codeVersion)
        {
            result.CodeVersion = (uint)codeVersion;
        }

        WireStrings.AddTags(result.Meta, member.Meta);
        return result;
    }

    private static AgentMember From(Proto.RosterMember member) =>
        new(WireStrings.Id(member.Id), member.Node, WireStrings.Address(member.Address), EnumMap.From(member.Status))
        {
            Region = member.Region,
            Version = member.Version,
            RaftProtocol = member.RaftProtocol,
            CodeVersion = member.HasCodeVersion ? int.CreateSaturating(member.CodeVersion) : null,
            Meta = WireStrings.Tags(member.Meta),
        };
}
