using System.CommandLine;
using RaftSim.Client;
using RaftSim.Server;

namespace RaftSim.Cli.Api;

/// <summary>
/// Fetches the names, IDs and addresses of a running cluster's servers for a <see cref="ServerSelector"/>. Names are resolved on
/// the client side, so they also work with Nomad.
/// </summary>
internal static class KnownServers
{
    /// <summary>Creates an argument that names a server.</summary>
    public static Argument<string?> Argument(ArgumentArity arity) =>
        new("server") { Description = "The name, id or Raft address of a server, such as s3.", Arity = arity };

    /// <summary>Returns the servers of the Raft configuration.</summary>
    public static async Task<IEnumerable<ServerLabel>> InRaftAsync(
        OperatorClient client, string errorPrefix, CancellationToken cancellation)
    {
        RaftConfiguration raft =
            await client.ReadAsync(RaftConfiguration.Path, RaftConfiguration.Read, errorPrefix, cancellation);
        return raft.Servers.Select(static server => new ServerLabel(server.Id, server.Name, server.Address));
    }

    /// <summary>Returns the members; none if the token may not list them.</summary>
    public static async Task<IReadOnlyList<ClusterMember>> MembersAsync(
        OperatorClient client, string errorPrefix, CancellationToken cancellation) =>
        (await client.GetAsync(AgentMembers.Path, errorPrefix, cancellation)).TryRead(AgentMembers.Read)?.Members ?? [];

    /// <summary>Returns a member's ID, name, address and region.</summary>
    public static ServerLabel LabelOf(ClusterMember member) =>
        new(member.Tag("id"), member.Name, member.RaftAddress, member.Tag("region"));

    /// <summary>Returns the chosen server, or fails with the line that lists the servers.</summary>
    public static ServerLabel Require(this ServerSelector choice, string errorPrefix) =>
        choice.Server ?? throw UsageException.Verbatim(errorPrefix + choice.Error);
}
