using System.Text.Json;
using RaftSim.Autopilot;

namespace RaftSim.Cli.Commands.Evaluation;

/// <summary>Evaluates how autopilot computes a cluster's state, and the individual rules behind it.</summary>
internal static class StateEvaluator
{
    private static readonly StablePromoter _policy = new();

    /// <summary>Writes the whole state.</summary>
    public static string NextState(JsonInput input, Utf8JsonWriter json)
    {
        WallTime now = input["Now"].Required().AsTime();
        JsonInput first = input["FirstStateTime"];
        AutopilotInputs inputs = new()
        {
            Now = now,
            FirstStateTime = first.IsMissing ? now : first.AsTime(),
            Config = ConfigReader.WithOverrides(ConfigReader.Read(input), input["Config"]),
            RaftServers = ServerReader.RaftServers(input["RaftConfig"]["Servers"]),
            KnownServers = ServerReader.KnownServers(input["KnownServers"]),
            Leader = new(input["LeaderID"].AsString()),
            IsLeader = input["IsLeader"].AsBool(),
            LastIndex = new(input["LatestIndex"].AsUInt64()),
            LastTerm = new(input["LastTerm"].AsUInt64()),
            FetchedStats = ServerReader.StatsById(input["FetchedStats"]),
        };
        AutopilotState? previous = ServerReader.State(input["CurrentState"]);
        StateJson.Write(json, AutopilotEngine.ComputeState(inputs, previous, _policy).State!);
        return "";
    }

    /// <summary>Writes how many healthy voters there are beyond the quorum, and the quorum.</summary>
    public static string FailureTolerance(JsonInput input, Utf8JsonWriter json)
    {
        int voters = input["voters"].Required().AsCount();
        int healthy = input["healthy_voters"].Required().AsCount();
        json.WriteStartObject();
        json.WriteNumber("failure_tolerance", AutopilotEngine.FailureTolerance(voters, healthy));
        json.WriteNumber("quorum", AutopilotEngine.Quorum(voters));
        json.WriteEndObject();
        return "";
    }

    /// <summary>Writes the server ids in autopilot's voter order, most preferred first.</summary>
    public static string VoterOrder(JsonInput input, Utf8JsonWriter json)
    {
        var servers = new List<AutopilotServerState>();
        foreach (JsonInput server in input["servers"].Items())
        {
            servers.Add(new()
            {
                Server = new() { Id = ServerReader.UniqueId(server["id"], servers.Select(other => other.Server.Id)) },
                State = ServerReader.States.Read(server["state"]),
                Health = new(server["healthy"].AsBool(), server["since"].AsTime()),
            });
        }

        servers.Sort(AutopilotEngine.CompareVoters);
        json.WriteStartObject();
        json.WriteIds("order", servers.Select(server => server.Server.Id));
        json.WriteEndObject();
        return "";
    }

    /// <summary>Writes whether one server is healthy.</summary>
    public static string IsHealthy(JsonInput input, Utf8JsonWriter json)
    {
        NodeStatus status = ServerReader.Statuses.Read(input["node_status"]);
        ServerStats stats = ServerReader.Stats(input["stats"]);
        bool healthy = AutopilotEngine.IsHealthy(
            status,
            in stats,
            new(input["leader_last_term"].AsUInt64()),
            new(input["leader_last_index"].AsUInt64()),
            ConfigReader.WithOverrides(ConfigReader.Read(input), input["config_override"]));
        json.WriteStartObject();
        json.WriteBoolean("healthy", healthy);
        json.WriteEndObject();
        return "";
    }
}
