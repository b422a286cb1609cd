using RaftSim.Server;

namespace RaftSim.Wire;

/// <summary>Converts requests and replies about the Raft configuration to and from their generated classes.</summary>
internal static class MembershipMap
{
    // An empty id differs from a missing one: no server has an empty id, so removing by it finds nothing.
    public static Proto.RemoveServerRequest To(RemoveServerRequest remove)
    {
        Proto.RemoveServerRequest result = new() { OnlyFailed = remove.OnlyFailed };
        if (remove.Id is { } id)
        {
            result.Id = id;
        }

        if (remove.Address is { } address)
        {
            result.Address = address;
        }

        return result;
    }

    public static Proto.TransferLeadershipRequest To(TransferLeadershipRequest transfer)
    {
        Proto.TransferLeadershipRequest result = new();
        if (transfer.Id is { } id)
        {
            result.Id = id;
        }

        if (transfer.Address is { } address)
        {
            result.Address = address;
        }

        return result;
    }

    public static TransferLeadershipRequest From(Proto.TransferLeadershipRequest transfer) =>
        new(transfer.HasId ? transfer.Id : null, transfer.HasAddress ? transfer.Address : null);

    public static RemoveServerRequest From(Proto.RemoveServerRequest remove) =>
        new(remove.HasId ? remove.Id : null, remove.HasAddress ? remove.Address : null) { OnlyFailed = remove.OnlyFailed };

    public static Proto.TransferLeadershipReply To(TransferLeadershipReply reply) => new()
    {
        From = reply.From.ToString(),
        FromAddress = reply.FromAddress.ToString(),
        To = reply.To.ToString(),
        ToAddress = reply.ToAddress.ToString(),
    };

    public static TransferLeadershipReply From(Proto.TransferLeadershipReply reply) => new(
        WireStrings.Id(reply.From), WireStrings.Address(reply.FromAddress), WireStrings.Id(reply.To),
            WireStrings.Address(reply.ToAddress));

    public static Proto.RaftConfigurationReply To(RaftConfigurationReply configuration)
    {
        Proto.RaftConfigurationReply result = new() { Index = configuration.Index.Value, Commit = configuration.Commit.Value };
        result.Servers.AddRange(configuration.Servers.Select(To));
        result.Absent.AddRange(configuration.Absent.Select(To));
        return result;
    }

    private static Proto.RaftConfigurationServer To(RaftConfigurationServer server) => new()
    {
        Id = server.Id.ToString(),
        Node = server.Node,
        Address = server.Address.ToString(),
        IsLeader = server.IsLeader,
        Suffrage = EnumMap.To(server.Suffrage),
        RaftProtocol = server.RaftProtocol,
    };

    public static RaftConfigurationReply From(Proto.RaftConfigurationReply configuration)
    {
        WireStrings.CheckCount(configuration.Servers.Count, "servers");
        WireStrings.CheckCount(configuration.Absent.Count, "absent servers");
        return new(new(configuration.Index), [.. configuration.Servers.Select(From)])
        {
            Commit = new(configuration.Commit),
            Absent = [.. configuration.Absent.Select(From)],
        };
    }

    private static RaftConfigurationServer From(Proto.RaftConfigurationServer server) => new(
        WireStrings.Id(server.Id),
        server.Node,
        WireStrings.Address(server.Address),
        server.IsLeader,
        EnumMap.From(server.Suffrage),
        server.RaftProtocol);
}
