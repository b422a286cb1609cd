using System.Text;
using System.Text.Json;

namespace RaftSim.Client;

/// <summary>The JSON representation of a variable in the HTTP API.</summary>
internal sealed record VarData
{
    /// <summary>The namespace. If the request body has none, the query parameter applies.</summary>
    public string? Namespace { get; init; }

    /// <summary>The path.</summary>
    public string? Path { get; init; }

    /// <summary>The index of the write that created it.</summary>
    public ulong CreateIndex { get; init; }

    /// <summary>The index of the last write, which check-and-set compares.</summary>
    public ulong ModifyIndex { get; init; }

    /// <summary>The time of the first write, in Unix nanoseconds.</summary>
    public long CreateTime { get; init; }

    /// <summary>The time of the last write, in Unix nanoseconds.</summary>
    public long ModifyTime { get; init; }

    /// <summary>
    /// The values by their keys. List results have none, and a variable that only serves as a lock may have none.
    /// </summary>
    public IReadOnlyDictionary<string, string>? Items { get; init; }

    /// <summary>The lock, if the variable has one and the token may see it.</summary>
    public VarLockData? Lock { get; init; }

    /// <summary>Parses a response body.</summary>
    public static VarData Read(JsonFields json) => new()
    {
        Namespace = json[nameof(Namespace)].Text,
        Path = json[nameof(Path)].Text,
        CreateIndex = json[nameof(CreateIndex)].Number,
        ModifyIndex = json[nameof(ModifyIndex)].Number,
        CreateTime = long.CreateSaturating(json[nameof(CreateTime)].Number),
        ModifyTime = long.CreateSaturating(json[nameof(ModifyTime)].Number),
        Items = json[nameof(Items)] is { Exists: true } items ? items.ToMap() : null,
        Lock = json[nameof(Lock)] is { Exists: true } held
            ? new(held["ID"].Text, held["TTL"].Text, held["LockDelay"].Text)
            : null,
    };

    /// <summary>Returns a path without slashes around it. A valid path needs no escapes in a URL.</summary>
    public static string NormalizePath(string? rawPath)
    {
        string path = (rawPath ?? "").Trim(' ', '/');
        return IsValidPath(path)
            ? path
            : throw new SettingException($"path \"{rawPath}\": must be 1 to 128 of the characters a-z, A-Z, 0-9, -, _, ~ and /");
    }

    /// <summary>Whether a string is a valid variable path.</summary>
    public static bool IsValidPath(string text) => text.Length is > 0 and <= 128
        && text.AsSpan().TrimStart("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_~/").IsEmpty;

    /// <summary>Returns the body of a request.</summary>
    public string ToJson()
    {
        using MemoryStream bytes = new();
        using Utf8JsonWriter json = new(bytes);
        json.WriteStartObject();
        json.WriteString(nameof(Namespace), Namespace);
        json.WriteString(nameof(Path), Path);
        if (Items is not null)
        {
            json.WriteStartObject(nameof(Items));
            foreach ((string key, string value) in Items)
            {
                json.WriteString(key, value);
            }

            json.WriteEndObject();
        }

        if (Lock is not null)
        {
            json.WriteStartObject(nameof(Lock));
            json.WriteString(nameof(Lock.ID), Lock.ID);
            json.WriteString(nameof(Lock.TTL), Lock.TTL);
            json.WriteString(nameof(Lock.LockDelay), Lock.LockDelay);
            json.WriteEndObject();
        }

        json.WriteEndObject();
        json.Flush();
        return Encoding.UTF8.GetString(bytes.ToArray());
    }

    /// <summary>Whether two variables have the same items. A missing variable has none.</summary>
    public static bool HaveSameItems(VarData? one, VarData? other) =>
        (one?.Items?.ToHashSet() ?? []).SetEquals(other?.Items?.ToArray() ?? []);
}

/// <summary>The lock of a variable.</summary>
/// <param name="ID">The lock ID, which the holder sends to renew or release the lock.</param>
/// <param name="TTL">The time to live after each renewal, as a Go duration.</param>
/// <param name="LockDelay">How long the lock cannot be acquired after it has expired.</param>
internal sealed record VarLockData(string? ID, string? TTL = null, string? LockDelay = null);
