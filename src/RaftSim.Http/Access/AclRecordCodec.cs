using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using RaftSim.Http.Access.Policies;
using RaftSim.Server;

namespace RaftSim.Http.Access;

/// <summary>A policy as the cluster stores it.</summary>
/// <param name="Description">Its description.</param>
/// <param name="Rules">
/// In a policy of release 0.12.0 or earlier that has no <paramref name="Text"/>, its source for <see cref="LegacyPolicyParser"/>.
/// </param>
/// <param name="Text">The source of its rules, for <see cref="PolicyParser"/>.</param>
/// <param name="Job">The job that it is for, which has no effect here.</param>
internal sealed record StoredPolicy(string Description, string Rules, string? Text = null, PolicyJob? Job = null)
{
    /// <summary>Creates a policy. Throws <see cref="FormatException"/> if it is invalid.</summary>
    public static StoredPolicy Of(string description, string text, PolicyJob? job)
    {
        _ = PolicyParser.Read(text);
        return new(description, Rules: "", text, job);
    }

    /// <summary>Returns what the policy allows and denies.</summary>
    public PolicyRules ReadRules() =>
        Text is null ? LegacyPolicyParser.Read(Rules) ?? default : PolicyParser.Read(Text, isStored: true);
}

/// <summary>The job, group and task that a policy is for.</summary>
internal sealed record PolicyJob(string Namespace, string JobID, string Group, string Task);

/// <summary>A token as the cluster stores it: with the hash of its secret instead of the secret.</summary>
internal sealed record StoredToken(
    byte[] Hash,
    string Name,
    bool IsManagement,
    IReadOnlyList<string> Policies,
    bool IsGlobal,
    DateTimeOffset CreateTime,
    DateTimeOffset? ExpirationTime)
{
    /// <summary>
    /// The requested TTL in nanoseconds; 0 for none. Absent in tokens of version 0.1 and in the bootstrap token.
    /// </summary>
    public long? TtlNanos { get; init; }
}

/// <summary>A policy or a token with its name and indexes.</summary>
/// <typeparam name="T">The type of the policy or token.</typeparam>
/// <param name="Name">The name of the policy, or the accessor of the token.</param>
/// <param name="Value">The policy or the token.</param>
/// <param name="CreateIndex">The index of the entry that created it; 0 if the cluster does not store it.</param>
/// <param name="ModifyIndex">The index of the entry that last wrote it.</param>
internal sealed record Stored<T>(string Name, T Value, LogIndex CreateIndex = default, LogIndex ModifyIndex = default)
{
    /// <summary>
    /// The raw index for check-and-set. The other indexes are the client-visible ones, which include the restore index offset.
    /// </summary>
    public ulong Cas { get; init; }
}

/// <summary>Converts policies and tokens to ACL records, and back.</summary>
internal static class AclRecordCodec
{
    /// <summary>The prefix of all their names.</summary>
    public const string Prefix = "acl/";

    /// <summary>The prefix of a policy's name.</summary>
    public const string PolicyPrefix = Prefix + "policy/";

    /// <summary>The prefix of a token's accessor.</summary>
    public const string TokenPrefix = ClusterRecord.TokenPrefix;

    /// <summary>
    /// An empty record that is written whenever a policy is deleted, so that deletions advance the index of the policy list.
    /// </summary>
    public const string PolicyDeleted = Prefix + "deleted/policy";

    /// <summary>The same for tokens.</summary>
    public const string TokenDeleted = Prefix + "deleted/token";

    // The default encoder escapes each quote with six bytes, for HTML safety. Records are never embedded in HTML.
    private static readonly AccessJson _json = new(new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    });

    /// <summary>Serializes the value of a record.</summary>
    /// <typeparam name="T">The type of the content.</typeparam>
    public static byte[] Serialize<T>(T value) => JsonSerializer.SerializeToUtf8Bytes(value, typeof(T), _json);

    /// <summary>
    /// Deserializes a record, strips the prefix from its name, and adds the restore index offset to its indexes.
    /// </summary>
    /// <typeparam name="T">The type of the content.</typeparam>
    public static Stored<T> Read<T>(ClusterRecord record, string prefix, ulong restoreIndexOffset = 0) => new(
        record.Name[prefix.Length..],
        (T)JsonSerializer.Deserialize(record.Value.Span, typeof(T), _json)!,
        record.CreateIndex + restoreIndexOffset,
        record.ModifyIndex + restoreIndexOffset)
    {
        Cas = record.ModifyIndex.Value,
    };
}

/// <summary>Reads and writes the values of records without reflection.</summary>
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(StoredPolicy))]
[JsonSerializable(typeof(StoredToken))]
internal sealed partial class AccessJson : JsonSerializerContext;
