using System.Collections.ObjectModel;

namespace RaftSim.Client;

/// <summary>A small set of key/value items stored under a path.</summary>
/// <param name="Path">Its name.</param>
/// <param name="Items">
/// The values by their keys. Empty in list results, and possibly in a variable that only serves as a lock.
/// </param>
/// <param name="ModifyIndex">The index of the last change, which check-and-set compares.</param>
public sealed record Variable(string Path, IReadOnlyDictionary<string, string> Items, ulong ModifyIndex)
{
    /// <summary>Its namespace.</summary>
    public string Namespace { get; init; } = "default";

    /// <summary>The index of the write that created it.</summary>
    public ulong CreateIndex { get; init; }

    /// <summary>The time of that write, by the leader's clock.</summary>
    public DateTimeOffset CreateTime { get; init; }

    /// <summary>The time of the last write.</summary>
    public DateTimeOffset ModifyTime { get; init; }

    internal static Variable Of(VarData data) =>
        new(data.Path!, data.Items ?? ReadOnlyDictionary<string, string>.Empty, data.ModifyIndex)
        {
            Namespace = data.Namespace!,
            CreateIndex = data.CreateIndex,
            CreateTime = DateTimeOffset.UnixEpoch.AddTicks(data.CreateTime / TimeSpan.NanosecondsPerTick),
            ModifyTime = DateTimeOffset.UnixEpoch.AddTicks(data.ModifyTime / TimeSpan.NanosecondsPerTick),
        };
}
