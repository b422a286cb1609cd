using System.Globalization;
using System.Text.Json.Nodes;
using RaftSim.Autopilot;
using RaftSim.Server;
using static RaftSim.Cli.Commands.Status.StatusAnswers;

namespace RaftSim.Cli.Commands.Status;

/// <summary>Joins what Raft, the membership and the health report say about each server. Any of them may be missing.</summary>
internal sealed class StatusServers(StatusAnswers answers)
{
    private readonly JsonObject[] _members = ListIn(answers.Members, "Members");
    private readonly JsonObject[] _health = ListIn(answers.Health, "Servers");

    /// <summary>Returns the servers: failing ones, then those outside the configuration, the leader, and the rest.</summary>
    public StatusServer[] List()
    {
        StatusServer[] peers = [.. Peers().Select(Describe)];

        // Nomad lists the members of all regions.
        string region = peers.Select(static peer => peer.Label.Region)
            .FirstOrDefault(static region => region.Length > 0, TextOf(answers.Members, "ServerRegion"));
        StatusServer[] all =
        [
            .. peers,
            .. _members.Select(Outsider).Where(member => member.Label.Region.Equals(region, StringComparison.Ordinal)
                && !peers.Any(peer => peer.Label.Id.Equals(member.Label.Id, StringComparison.Ordinal))),
        ];
        ServerLabel[] labels = [.. all.Select(static server => server.Label)];
        return
        [
            .. all.Select(server => server with
                {
                    Name = ServerChoice.HasOwnName(server.Label, labels) ? server.Label.Name : server.Label.Address,
                })
                .OrderBy(static server => (!server.IsDown, !server.IsFailing, server.IsPeer, server.Role is not "leader"))
                .ThenBy(static server => server.Name.TrimEnd("0123456789".ToCharArray()), StringComparer.Ordinal)
                .ThenBy(static server => server.Name.Length).ThenBy(static server => server.Name, StringComparer.Ordinal),
        ];
    }

    private static StatusServer Outsider(JsonObject member) =>
        new(KnownServers.LabelOf(member), "none", TextOf(member, "Status") is "alive" ? "joining" : "removed")
        {
            Version = TextOf(member, "Tags", "build"),
        };

    private static long? Number(JsonNode? node, string name) =>
        long.TryParse(TextOf(node, name), NumberStyles.None, CultureInfo.InvariantCulture, out long number) ? number : null;

    private static Duration? Time(JsonNode? node, string name) =>
        Duration.TryParse(TextOf(node, name), out Duration time, out _) && time >= Duration.Zero ? time : null;

    private static JsonObject? Find(JsonObject[] servers, string name, string value) =>
        Array.Find(servers, server => TextOf(server, name).Equals(value, StringComparison.Ordinal));

    // The health report is some seconds old, so it only describes the servers, and lists them as a last resort.
    private IEnumerable<JsonObject> Peers() =>
        ListIn(answers.Raft, "Servers") is [_, ..] configured
            ? configured
            : answers.Peers?.Select(address => Find(_health, "Address", address) ?? new() { ["Address"] = address }) ?? _health;

    private StatusServer Describe(JsonObject peer)
    {
        string address = TextOf(peer, "Address");
        JsonObject? member = Array.Find(_members, one => peer["ID"] is { } id
            ? KnownServers.LabelOf(one).Id.Equals($"{id}", StringComparison.Ordinal)
            : KnownServers.LabelOf(one).IsAt(address));
        ServerLabel label = member is null
            ? new(TextOf(peer, "ID"), TextOf(peer, "Node") + TextOf(peer, "Name"), address)
            : KnownServers.LabelOf(member) with { Address = address };
        JsonObject? health = Find(_health, "ID", label.Id);
        bool isReplica = TextOf(member, "Tags", ServerTraits.NonVoterTag) is "1" or "true"
            || (answers.Health?["ReadReplicas"] as JsonArray ?? []).Any(id => label.Id.Equals($"{id}", StringComparison.Ordinal));
        string role = (label.IsAt(answers.Leader), TextOf(peer, "Voter")) switch
        {
            (true, _) => "leader",
            (_, "true") => "voter",
            (_, "false") => isReplica ? "replica" : "non-voter",
            _ => "unknown",
        };

        // A server that has never reported has no term.
        JsonObject? figures = Number(health, "LastTerm") > 0 ? health : null;
        long? lag = Number(Find(_health, "Leader", "true"), "LastIndex") - Number(figures, "LastIndex");
        StatusServer server = new(label, role, "")
        {
            Version = TextOf(member, "Tags", "build") is { Length: > 0 } build ? build : TextOf(health, "Version"),
            Lag = lag < 0 ? 0 : lag,
            Contact = Time(figures, "LastContact"),
        };
        server = server with { Health = HealthOf(server, health, TextOf(member, "Status")) };

        // The figures of a silent server are those of its last answer.
        return server.IsDown ? server with { Contact = null } : server;
    }

    private string HealthOf(StatusServer server, JsonObject? health, string ownStatus)
    {
        // The leader's view counts, because the asked server may be the one with the bad connection.
        string status = health is null ? ownStatus : TextOf(health, "SerfStatus");
        return (status, TextOf(health, "Healthy")) switch
        {
            ("failed" or "leaving" or "left", _) when answers.Leader.Length == 0 => "unreachable",
            ("failed", _) => "failed",
            ("leaving" or "left" or "none", _) => "left",
            (_, "true") => "healthy",
            (_, "false") when server.Contact is null || server.Contact > Time(answers.Settings, "LastContactThreshold") =>
                "no-contact",
            (_, "false") => server.Lag > Number(answers.Settings, "MaxTrailingLogs") ? "lagging" : "unhealthy",
            _ when _health.Length > 0 => "unchecked",
            _ => status is "alive" ? "alive" : "unknown",
        };
    }
}
