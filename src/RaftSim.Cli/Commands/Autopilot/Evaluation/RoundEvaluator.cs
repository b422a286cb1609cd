using System.Text.Json;
using RaftSim.Autopilot;

namespace RaftSim.Cli.Commands.Evaluation;

/// <summary>Evaluates an autopilot round: the calls of its plan, executed in order until one fails.</summary>
internal static class RoundEvaluator
{
    /// <summary>
    /// Writes the promotions, demotions and leadership transfer of a round, using a stub promoter that returns the changes from
    /// the input.
    /// </summary>
    public static string Reconcile(JsonInput input, Utf8JsonWriter json)
    {
        AutopilotState? state = ServerReader.State(input["state"]);
        JsonInput changes = input["changes"];
        StubPromoter promoter = new(new(
            ServerReader.Ids(changes["Promotions"]),
            ServerReader.Ids(changes["Demotions"]),
            new(changes["Leader"].AsString())));
        AutopilotInputs inputs = ConfigReader.Inputs(ConfigReader.Read(input), input);
        ReconcilePlan plan = AutopilotEngine.Reconcile(inputs, state, promoter);

        json.WriteStartObject();
        string failure = PlannedCalls.Write(json, plan, state, input["fails_with"]);
        if (failure.Length == 0 && plan.Error.Length > 0)
        {
            // Records only that there is an error, because the error message is not part of any contract.
            json.WriteString("error", "non-nil");
            json.WriteEndObject();
            return plan.Error;
        }

        WriteError(json, failure);
        json.WriteEndObject();
        return "";
    }

    /// <summary>Writes the removals. Dead servers are listed only if autopilot may remove servers at all.</summary>
    public static string PruneDeadServers(JsonInput input, Utf8JsonWriter json)
    {
        AutopilotConfig config = ConfigReader.Read(input);
        AutopilotInputs inputs = ConfigReader.Inputs(
            config with
            {
                CleanupDeadServers = input["cleanup_dead_servers"].AsBool(config.CleanupDeadServers),
                MinQuorum = input["min_quorum"].AsUInt64(config.MinQuorum),
            },
            input);
        bool isCleanupEnabled = inputs.ReconciliationEnabled && inputs.Config!.CleanupDeadServers;
        string readError = isCleanupEnabled ? input["raft_configuration_error"].AsString() : "";
        inputs = inputs with
        {
            RaftServers = ServerReader.RaftServers(input["raft_servers"]),
            KnownServers = ServerReader.KnownServers(input["known_servers"]),
        };

        json.WriteStartObject();
        if (isCleanupEnabled && readError.Length == 0)
        {
            WriteDead(json, AutopilotEngine.ClassifyDead(inputs.RaftServers, inputs.KnownServers));
        }

        ReconcilePlan plan = readError.Length == 0
            ? AutopilotEngine.PruneDeadServers(inputs, null, new StablePromoter())
            : ReconcilePlan.Empty;
        string failure = PlannedCalls.Write(json, plan, null, input["fails_with"]) is { Length: > 0 } failed ? failed : readError;
        if (!isCleanupEnabled || failure.Length > 0)
        {
            WriteError(json, failure);
        }

        json.WriteEndObject();
        return "";
    }

    private static void WriteDead(Utf8JsonWriter json, DeadServers dead)
    {
        json.WriteStartObject("categories");
        json.WriteIds("StaleNonVoters", dead.StaleNonVoters);
        json.WriteIds("StaleVoters", dead.StaleVoters);
        json.WriteIds("FailedNonVoters", dead.FailedNonVoters);
        json.WriteIds("FailedVoters", dead.FailedVoters);
        json.WriteEndObject();
    }

    private static void WriteError(Utf8JsonWriter json, string error)
    {
        if (error.Length > 0)
        {
            json.WriteString("error", error);
        }
        else
        {
            json.WriteNull("error");
        }
    }

    private sealed class StubPromoter(PromoterChanges changes) : IPromoter
    {
        public PromoterChanges Decide(AutopilotInputs inputs, AutopilotState state) => changes;

        public NodeType Classify(AutopilotInputs inputs, AutopilotServerState server) => NodeType.Voter;
    }
}
