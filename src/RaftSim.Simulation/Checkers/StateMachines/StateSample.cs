using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>The checksum of a state. For a typed state, it can also name the member in which another state differs.</summary>
internal sealed class StateSample
{
    private const int ValueLengthMax = 200;
    private const int DepthMax = 1_000;

    private readonly ulong? _checksum;
    private readonly byte[]? _json;

    public StateSample(IStateMachine machine)
    {
        _checksum = machine.GetStateChecksum();
        _json = _checksum is null ? null : JsonOf(machine);
    }

    /// <summary>
    /// Returns <see langword="null"/> unless a state machine has another checksum. Otherwise returns the difference as the end of
    /// a sentence, which is empty if it is unknown.
    /// </summary>
    public string? FindDifference(IStateMachine machine)
    {
        if (_checksum is null || machine.GetStateChecksum() is not { } checksum || checksum == _checksum)
        {
            return null;
        }

        if (_json is null || JsonOf(machine) is not { } json)
        {
            return "";
        }

        if (Compare("State", Parse(json), Parse(_json)) is { } difference)
        {
            return $": {difference}";
        }

        // Only the types tell a list from a set.
        return machine is SimpleStateMachine { CheckedState: { } state } && state.FindChanged(_json).FirstOrDefault() is { } path
            ? $": {path} has the same values in another order"
            : "";
    }

    private static byte[]? JsonOf(IStateMachine machine) => (machine as SimpleStateMachine)?.StateToJson();

    private static JsonNode? Parse(byte[] json) => JsonNode.Parse(json, null, new JsonDocumentOptions { MaxDepth = DepthMax });

    private static string? Compare(string path, JsonNode? actual, JsonNode? expected)
    {
        if (ChecksumOf(actual) == ChecksumOf(expected))
        {
            return null;
        }

        IEnumerable<string?> inner = (actual, expected) switch
        {
            (JsonObject one, JsonObject other) =>
                one.Concat(other).Select(member => Compare($"{path}.{member.Key}", one[member.Key], other[member.Key])),
            (JsonArray one, JsonArray other) when one.Count == other.Count =>
                one.Select((item, at) => Compare($"{path}[{at}]", item, other[at])),
            _ => [],
        };
        return inner.OfType<string>().FirstOrDefault($"{path} is {Format(actual)} instead of {Format(expected)}");
    }

    private static ulong ChecksumOf(JsonNode? value) => Digest.OfState(Encoding.UTF8.GetBytes(value?.ToJsonString() ?? "null"));

    private static string Format(JsonNode? value)
    {
        string text = value?.ToJsonString() ?? "missing";
        return text.Length <= ValueLengthMax ? text : $"{text[..ValueLengthMax]}…";
    }
}
