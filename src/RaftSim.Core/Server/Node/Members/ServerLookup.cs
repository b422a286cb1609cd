using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>Finds the server that an operator specifies by id or address.</summary>
internal static class ServerLookup
{
    /// <summary>Searches by id if there is one, otherwise by address.</summary>
    public static bool TryFind(Configuration configuration, string? id, string? address, out ConfiguredServer found)
    {
        foreach (ConfiguredServer server in configuration.Servers)
        {
            bool isMatch = id is null
                ? server.Address.IsSameAs(new ServerAddress(address ?? ""))
                : string.Equals(server.Id.Value, id, StringComparison.Ordinal);
            if (isMatch)
            {
                found = server;
                return true;
            }
        }

        found = default;
        return false;
    }

    /// <summary>Returns the error reply for a server that was not found.</summary>
    public static ErrorReply NotFound(string? id, string? address)
    {
        string what = id is null ? $"address {GoText.Quote(address ?? "")}" : $"id {GoText.Quote(id)}";
        return new ErrorReply(ServerErrorKind.NotFound, $"{what} was not found in the Raft configuration");
    }
}
