using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Http.Bodies;

/// <summary>
/// Writes the body of <c>GET /v1/operator/raft/configuration</c>. Source: Nomad HTTP API, "Read Raft Configuration".
/// </summary>
internal static class RaftConfigurationBody
{
    /// <summary>
    /// Returns the body. Keys are in alphabetical order, and servers are in the order of the configuration. An empty
    /// list is <c>null</c>.
    /// </summary>
    public static byte[] Encode(RaftConfigurationReply reply, bool pretty) => NomadJson.Encode(pretty, json =>
    {
        json.BeginObject();
        json.Number("Index", reply.Index.Value);
        json.Name("Servers");
        if (reply.Servers.Count == 0)
        {
            json.Null();
        }
        else
        {
            json.Array(reply.Servers, server => Encode(json, server));
        }

        json.EndObject();
    });

    private static void Encode(NomadJson json, RaftConfigurationServer server)
    {
        json.BeginObject();
        json.Text("Address", server.Address.ToString());
        json.Text("ID", server.Id.ToString());
        json.Bool("Leader", server.IsLeader);
        json.Text("Node", server.Node);
        json.Text("RaftProtocol", server.RaftProtocol);
        json.Bool("Voter", server.Suffrage == Suffrage.Voter);
        json.EndObject();
    }
}
