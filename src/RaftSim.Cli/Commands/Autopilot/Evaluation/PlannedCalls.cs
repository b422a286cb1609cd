using System.Text.Json;
using RaftSim.Autopilot;

namespace RaftSim.Cli.Commands.Evaluation;

/// <summary>
/// Writes a plan as the calls that raft-autopilot makes. The input can make calls fail: <c>fails_with</c> contains
/// either one error for every Raft change, or a list of calls (<c>op</c>, <c>id</c> and their own <c>fails_with</c>; a
/// missing <c>op</c> or <c>id</c> matches all).
/// </summary>
internal static class PlannedCalls
{
    private const string RemoveFailedOp = "RemoveFailedServer";

    /// <summary>
    /// Writes the calls up to and including the first one that aborts the round. Returns its error, or an empty string.
    /// </summary>
    public static string Write(
        Utf8JsonWriter json, ReconcilePlan plan, AutopilotState? state, JsonInput failures, string name = "calls")
    {
        json.WriteStartArray(name);
        string roundError = "";
        foreach (AutopilotAction action in plan.Actions)
        {
            string op = Op(action.Kind);
            string id = action.Server.ToString();
            json.WriteStartObject();
            json.WriteString("op", op);
            json.WriteString("id", id);
            if (op is "AddVoter" or "LeadershipTransferToServer")
            {
                json.WriteString("address", state!.Find(action.Server)!.Server.Address.ToString());
            }
            else if (op is RemoveFailedOp)
            {
                json.WriteString("name", action.Name);
            }

            string failure = InjectedError(failures, op, id);
            if (failure.Length > 0)
            {
                json.WriteString("fails_with", failure);
            }

            json.WriteEndObject();

            // The membership layer removes servers in the background, so a failure there does not end the round.
            if (failure.Length > 0 && op is not RemoveFailedOp)
            {
                roundError = failure;
                break;
            }
        }

        json.WriteEndArray();
        return roundError;
    }

    private static string Op(AutopilotActionKind kind) => kind switch
    {
        AutopilotActionKind.Promote => "AddVoter",
        AutopilotActionKind.Demote => "DemoteVoter",
        AutopilotActionKind.RemoveStale => "RemoveServer",
        AutopilotActionKind.RemoveFailed => RemoveFailedOp,
        _ => "LeadershipTransferToServer",
    };

    private static string InjectedError(JsonInput failures, string op, string id)
    {
        if (failures.IsString)
        {
            return op is RemoveFailedOp ? "" : failures.AsString();
        }

        foreach (JsonInput call in failures.Items())
        {
            string error = call["fails_with"].AsString();
            string ofOp = call["op"].AsString();
            if (ofOp.Length > 0 && !string.Equals(ofOp, op, StringComparison.Ordinal))
            {
                continue;
            }

            string ofId = call["id"].AsString();
            if (ofId.Length == 0 || string.Equals(ofId, id, StringComparison.Ordinal))
            {
                return error;
            }
        }

        return "";
    }
}
