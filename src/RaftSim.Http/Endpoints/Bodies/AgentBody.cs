using System.Globalization;
using Microsoft.AspNetCore.Http;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Http.Bodies;

/// <summary>
/// Writes the bodies of the endpoints below <c>/v1/agent/</c>. Keys are in alphabetical order. Source: Nomad HTTP API,
/// "Agent".
/// </summary>
internal static class AgentBody
{
    // The name of the only data center, which is Nomad's default.
    private const string Datacenter = "dc1";

    /// <summary>Returns the body of <c>GET /v1/agent/members</c>.</summary>
    public static byte[] Members(AgentReply reply, ApiRequest request) => NomadJson.Encode(request.IsPretty, json =>
    {
        json.BeginObject();
        json.Name("Members");
        json.Array(reply.Members, member => WriteMember(json, member));
        PendingSkipBody.Write(json, reply.PendingSkip);
        if (reply.Reasons.Count > 0)
        {
            json.Name("Reasons");
            json.Array(reply.Reasons, reason => WriteReason(json, reason));
        }

        json.Text("ServerDC", Datacenter);
        json.Text("ServerName", request.Server.Name);
        json.Text("ServerRegion", request.Server.Region);
        json.EndObject();
    });

    /// <summary>Returns the body of <c>GET /v1/agent/self</c>. All statistics are strings.</summary>
    public static byte[] Self(AgentReply reply, ApiRequest request) => NomadJson.Encode(request.IsPretty, json =>
    {
        AgentMember self = reply.Members.First(member => member.Id == reply.Status.Self);
        json.BeginObject();
        json.Name("config");
        WriteConfig(json, self, reply.Setup, request);
        json.Name("member");
        WriteMember(json, self);
        json.Name("stats");
        json.BeginObject();
        json.Name("nomad");
        WriteStrings(json, new(StringComparer.Ordinal)
        {
            ["bootstrap"] = "false",
            ["known_regions"] = "1",
            ["leader"] = reply.Status.Role == RaftRole.Leader ? "true" : "false",
            ["leader_addr"] = reply.Leader.ToString(),
            ["server"] = "true",
        });
        json.Name("raft");
        WriteStrings(json, RaftStats(reply, self));
        json.EndObject();
        json.EndObject();
    });

    /// <summary>Returns the response of <c>GET /v1/agent/health</c>, including its status.</summary>
    /// <param name="checksClient">Whether the health of a Nomad client agent is requested, which does not exist here.</param>
    /// <param name="problem">
    /// The server's error, or an empty string if it is healthy; <see langword="null"/> if the server's health was not
    /// requested.
    /// </param>
    /// <param name="pretty">Whether the body is indented.</param>
    public static ApiResult Health(bool checksClient, string? problem, bool pretty)
    {
        // Nomad writes failures with another encoder, which does not indent them and orders the keys differently.
        bool isOk = !checksClient && string.IsNullOrEmpty(problem);
        byte[] body = NomadJson.Encode(pretty && isOk, json =>
        {
            json.BeginObject();
            if (checksClient)
            {
                WriteCheck(json, "client", "client not enabled", isOk);
            }

            if (problem is not null)
            {
                WriteCheck(json, "server", problem, isOk);
            }

            json.EndObject();
        });
        return isOk ? ApiResult.Json(body) : new ApiResult(
            StatusCodes.Status500InternalServerError, "text/plain; charset=utf-8", body);
    }

    private static void WriteCheck(NomadJson json, string name, string problem, bool isAlphabetical)
    {
        json.Name(name);
        json.BeginObject();
        if (isAlphabetical)
        {
            json.Text("message", "ok");
            json.Bool("ok", true);
        }
        else
        {
            json.Bool("ok", problem.Length == 0);
            json.Text("message", problem.Length == 0 ? "ok" : problem);
        }

        json.EndObject();
    }

    private static void WriteConfig(NomadJson json, AgentMember self, AgentSetup? setup, ApiRequest request)
    {
        json.BeginObject();
        json.Text("Datacenter", Datacenter);
        json.Text("NodeName", request.Server.Name);
        if (setup is not null)
        {
            WriteSetup(json, setup);
        }

        json.Text("Region", request.Server.Region);
        json.Name("UI");
        json.BeginObject();
        json.Bool("ShowCLIHints", false);
        json.EndObject();
        json.Name("Version");
        json.BeginObject();
        json.Text("Version", self.Version);
        json.EndObject();
        json.EndObject();
    }

    // Nomad has no such object. It holds what a simulation of this server and a rolling restart need to know.
    private static void WriteSetup(NomadJson json, AgentSetup setup)
    {
        json.Name("RaftSim");
        json.BeginObject();
        json.Text("AutopilotReconcileInterval", setup.AutopilotReconcileInterval.ToString());
        json.Bool("AutopilotReconciliation", setup.ReconciliationEnabled);
        json.Text("AutopilotStateInterval", setup.AutopilotStateInterval.ToString());
        json.Text("ElectionTimeout", setup.ElectionTimeout.ToString());
        json.Text("Engine", setup.Engine);
        json.Text("FailureTimeout", setup.FailureTimeout.ToString());
        json.Text("HeartbeatInterval", setup.HeartbeatInterval.ToString());
        json.Text("StartTime", setup.StartTime.ToDateTimeOffset().UtcDateTime.ToString("O", CultureInfo.InvariantCulture));
        json.EndObject();
    }

    // Nomad has no such object.
    private static void WriteReason(NomadJson json, MembershipReason reason)
    {
        json.BeginObject();
        json.Text("Address", reason.Address.ToString());
        json.Text("Kind", reason.Kind.ToString().ToLowerInvariant());
        json.Text("Message", reason.Message);
        json.Text("Remedy", reason.Remedy);
        json.EndObject();
    }

    private static void WriteMember(NomadJson json, AgentMember member)
    {
        (string host, ushort port) = Split(member.Address.ToString());
        json.BeginObject();
        json.Text("Addr", host);
        if (member.CodeVersion is { } codeVersion)
        {
            // Nomad has no such field.
            json.Number("CodeVersion", codeVersion);
        }

        json.Number("DelegateCur", 4);
        json.Number("DelegateMax", 5);
        json.Number("DelegateMin", 2);
        json.Text("Name", member.Node);
        json.Number("Port", port);
        json.Number("ProtocolCur", 2);
        json.Number("ProtocolMax", 5);
        json.Number("ProtocolMin", 1);
        json.Text("Status", member.Status.ToString().ToLowerInvariant());
        json.Name("Tags");
        WriteStrings(json, TagsOf(member, host, port));
        json.EndObject();
    }

    // A custom transport may have any address. One that a client could not join from a host and a port stays whole, with port 0.
    private static (string Host, ushort Port) Split(string address)
    {
        int colon = address.LastIndexOf(':');
        string host = address[..Math.Max(colon, 0)].Trim('[', ']');
        _ = ushort.TryParse(address.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out ushort port);
        string bracketed = host.Contains(':', StringComparison.Ordinal) ? $"[{host}]" : host;
        string joined = string.Create(CultureInfo.InvariantCulture, $"{bracketed}:{port}");
        return port > 0 && joined.Equals(address, StringComparison.Ordinal) ? (host, port) : (address, default);
    }

    private static SortedDictionary<string, string> TagsOf(AgentMember member, string host, ushort port)
    {
        SortedDictionary<string, string> tags = new(StringComparer.Ordinal);
        foreach ((string name, string value) in member.Meta)
        {
            tags[name] = value;
        }

        tags["build"] = member.Version;
        tags["dc"] = Datacenter;
        tags["id"] = member.Id.ToString();
        tags["port"] = port.ToString(CultureInfo.InvariantCulture);
        tags["raft_vsn"] = member.RaftProtocol.ToString(CultureInfo.InvariantCulture);
        tags["region"] = member.Region;
        tags["role"] = "nomad";
        tags["rpc_addr"] = host;
        tags["vsn"] = "1";
        return tags;
    }

    private static SortedDictionary<string, string> RaftStats(AgentReply reply, AgentMember self)
    {
        RaftStatus status = reply.Status;
        string lastContact = reply.LeaderContact?.ToString() ?? "never";
        bool isVoter = status.Configuration.IsVoter(status.Self);
        int peers = status.Configuration.VoterCount;
        if (isVoter)
        {
            peers--;
        }

        return new(StringComparer.Ordinal)
        {
            ["applied_index"] = status.Applied.ToString(),
            ["commit_index"] = status.Commit.ToString(),
            ["fsm_pending"] = (status.Commit.Value - Math.Min(status.Commit.Value, status.Applied.Value))
                .ToString(CultureInfo.InvariantCulture),
            ["last_contact"] = status.Role == RaftRole.Leader ? "0" : lastContact,
            ["last_log_index"] = status.LastIndex.ToString(),
            ["last_log_term"] = status.LastTerm.ToString(),
            ["last_snapshot_index"] = status.Snapshot.Index.ToString(),
            ["last_snapshot_term"] = status.Snapshot.Term.ToString(),
            ["latest_configuration"] = $"[{string.Join(' ', status.Configuration.Servers.ToArray().Select(GoStructOf))}]",
            ["latest_configuration_index"] = status.ConfigurationIndex.ToString(),
            ["num_peers"] = peers.ToString(CultureInfo.InvariantCulture),
            ["protocol_version"] = self.RaftProtocol.ToString(CultureInfo.InvariantCulture),

            // Nomad also counts the time of pre-votes, which not every engine reports.
            ["state"] = status.Role switch
            {
                RaftRole.Leader => "Leader",
                _ when isVoter && status.Leader.IsNone => "Candidate",
                _ => "Follower",
            },
            ["term"] = status.Term.ToString(),
        };
    }

    private static string GoStructOf(ConfiguredServer server) =>
        $"{{Suffrage:{(server.Suffrage == Suffrage.Voter ? "Voter" : "Nonvoter")} ID:{server.Id} Address:{server.Address}}}";

    private static void WriteStrings(NomadJson json, SortedDictionary<string, string> values)
    {
        json.BeginObject();
        foreach ((string name, string value) in values)
        {
            json.Text(name, value);
        }

        json.EndObject();
    }
}
