using System.Text.Json;
using RaftSim.Autopilot;

namespace RaftSim.Cli.Commands.Evaluation;

/// <summary>Evaluates the promotion policy of the community editions (the stable promoter).</summary>
internal static class PromotionEvaluator
{
    private static readonly StablePromoter _policy = new();

    /// <summary>Writes which servers are promoted or, if the input has no details for any server, their node types.</summary>
    public static string StablePromoter(JsonInput input, Utf8JsonWriter json)
    {
        IReadOnlyList<(string Name, JsonInput Value)> entries = input["servers"].Properties();
        AutopilotState state = new()
        {
            FirstStateTime = FromNow(input["first_state_offset_ns"]),
            Servers =
            [
                .. entries.OrderBy(member => new ServerId(member.Name)).Select(member => new AutopilotServerState
                {
                    Server = new() { Id = new(member.Name) },
                    State = ServerReader.States.Read(member.Value["state"]),
                    Health = new(member.Value["healthy"].AsBool(), FromNow(member.Value["stable_since_offset_ns"])),
                }),
            ],
        };
        AutopilotConfig config = ConfigReader.Read(input);
        config = config with
        {
            ServerStabilizationTime = input["stabilization_ns"].AsDuration(config.ServerStabilizationTime),
        };
        AutopilotInputs inputs = ConfigReader.Inputs(config, input) with { FirstStateTime = state.FirstStateTime };

        json.WriteStartObject();
        if (entries.Count > 0 && entries.All(member => member.Value.Properties().Count == 0))
        {
            PolicyEvaluator.WriteTypes(json, state.Servers.Select(server => server.Server with
            {
                NodeType = _policy.Classify(inputs, server),
            }));
        }
        else
        {
            PromoterChanges changes = _policy.Decide(inputs, state);
            json.WriteIds("promotions", changes.Promotions);
            json.WriteIds("demotions", changes.Demotions);
            json.WriteString("leader", changes.Leader.ToString());
        }

        json.WriteEndObject();
        return "";
    }

    // Now is 0, so an offset is also a time. A missing offset is Go's zero time, which is long before every other time.
    private static WallTime FromNow(JsonInput offset) => offset.IsMissing ? WallTime.None : new(offset.AsDuration().Nanos);
}
