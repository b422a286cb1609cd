using System.Text.Json;
using System.Text.Json.Serialization;
using RaftSim.Http.Access;
using RaftSim.Server;

namespace RaftSim.Http;

/// <summary>The response to a restore that has dropped or revived tokens. Any other has no body, as in Nomad.</summary>
/// <param name="DroppedTokens">The tokens that no longer exist.</param>
/// <param name="Warning">Names the tokens that the restore has revived, if any.</param>
internal sealed record RestoreReport(IReadOnlyList<DroppedToken> DroppedTokens, string? Warning)
{
    /// <summary>Returns the body of the response.</summary>
    public static byte[] Encode(TokenChanges changes) => JsonSerializer.SerializeToUtf8Bytes(
        new RestoreReport(
            [.. changes.Dropped.Select(DroppedToken.Of)],
            changes.Revived.Count > 0 ? TokenChanges.DescribeRevived(string.Join(", ", changes.Revived)) : null),
        RestoreReportJson.Default.RestoreReport);

    /// <summary>Reads a body; returns <see langword="null"/> for an empty one.</summary>
    public static RestoreReport? Decode(ReadOnlySpan<byte> body) =>
        body.IsEmpty ? null : JsonSerializer.Deserialize(body, RestoreReportJson.Default.RestoreReport);
}

/// <summary>What an operator needs to recognize a token, and to create it again. The names are those of a token's body.</summary>
internal sealed record DroppedToken(string AccessorID, string Name, string Type, IReadOnlyList<string> Policies)
{
    /// <summary>Describes a stored token.</summary>
    public static DroppedToken Of(ClusterRecord record)
    {
        StoredToken token = AclRecordCodec.Read<StoredToken>(record, AclRecordCodec.TokenPrefix).Value;
        return new(record.Accessor, token.Name, token.IsManagement ? "management" : "client", token.Policies);
    }
}

/// <summary>Reads and writes the report without reflection.</summary>
[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(RestoreReport))]
internal sealed partial class RestoreReportJson : JsonSerializerContext;
