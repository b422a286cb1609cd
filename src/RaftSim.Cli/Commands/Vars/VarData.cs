using System.Text.Json;
using System.Text.RegularExpressions;

namespace RaftSim.Cli.Commands.Vars;

/// <summary>A variable, with the members that it has in the JSON of the API.</summary>
internal sealed partial record VarData
{
    private static readonly JsonSerializerOptions _json = new() { PropertyNameCaseInsensitive = true };

    /// <summary>The namespace. If a request has none here, that of its query counts.</summary>
    public string? Namespace { get; init; }

    /// <summary>The path.</summary>
    public string? Path { get; init; }

    /// <summary>The index of the write that created it.</summary>
    public ulong CreateIndex { get; init; }

    /// <summary>The index of the last write, which check-and-set compares.</summary>
    public ulong ModifyIndex { get; init; }

    /// <summary>The time of the first write, in nanoseconds since 1970.</summary>
    public long CreateTime { get; init; }

    /// <summary>The time of the last write, in nanoseconds since 1970.</summary>
    public long ModifyTime { get; init; }

    /// <summary>The values by their keys. A list has none, and a variable that only serves as a lock may have none.</summary>
    public IReadOnlyDictionary<string, string?>? Items { get; init; }

    /// <summary>The lock, if the variable has one and the token may see it.</summary>
    public VarLockData? Lock { get; init; }

    [GeneratedRegex(@"^[A-Za-z0-9_~/-]{1,128}\z", RegexOptions.None, matchTimeoutMilliseconds: -1)]
    private static partial Regex ValidPath { get; }

    /// <summary>Reads JSON with names in any letter case. Throws <see cref="JsonException"/> if it does not fit.</summary>
    /// <typeparam name="T">A variable, a list of them, or items.</typeparam>
    public static T Read<T>(string json) => JsonSerializer.Deserialize<T>(json, _json) ?? throw new JsonException("it is null");

    /// <summary>Returns a path without slashes around it. A valid path needs no escapes in a URL.</summary>
    public static string CleanPath(string? given) => (given ?? "").Trim(' ', '/') is var path && ValidPath.IsMatch(path)
        ? path
        : throw new UsageException($"path \"{given}\": must be 1 to 128 of the characters a-z, A-Z, 0-9, -, _, ~ and /");

    /// <summary>Returns the body of a request.</summary>
    public string ToJson() => JsonSerializer.Serialize(this, _json);

    /// <summary>Whether another variable has the same items.</summary>
    public bool HasItemsOf(VarData other) =>
        Items is not null && other.Items is not null && Items.Count == other.Items.Count && !Items.Except(other.Items).Any();
}

/// <summary>The lock of a variable.</summary>
/// <param name="ID">What its holder shows to renew or release it.</param>
/// <param name="TTL">How long a renewal lasts, as a Go duration.</param>
/// <param name="LockDelay">How long it stays taken after it has expired.</param>
internal sealed record VarLockData(string? ID, string? TTL = null, string? LockDelay = null);
