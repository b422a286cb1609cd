using System.Text;

namespace RaftSim.Core.Tests.Server.Values;

/// <summary>A row of the table "Values that JSON changes" in TYPED_STATE.md.</summary>
/// <param name="Value">The row's first cell.</param>
/// <param name="Where">The routes on which the change occurs.</param>
/// <param name="Matches">Recognizes the change, and no other.</param>
internal sealed record KnownChange(string Value, Routes Where, Func<Difference, bool> Matches)
{
    private const Routes Logged = Routes.Command | Routes.Result | Routes.Event;
    private const Routes Messages = Routes.All & ~Routes.Snapshot;

    public static IReadOnlyList<KnownChange> All { get; } =
    [
        new("null in a `byte[]?`", Logged, static change => IsEmptied(change, nameof(Samples.NullableBytes))),
        new("a null `byte[]` in a list or dictionary", Logged | Routes.Query, static change => IsEmptied(change, "BytesAs")),
        new("null in a `byte[]` that is not declared nullable", Routes.All,
            static change => IsEmptied(change, nameof(Samples.UnannotatedBytes))),
        new("a local `DateTime`", Routes.All, static change =>
            change is { Sent: DateTime { Kind: DateTimeKind.Local }, Arrived: DateTime { Kind: DateTimeKind.Local } })
        {
            IsPossibleWith = static courier => courier.CrossesZones,
        },
        new("half of a surrogate pair", Routes.All, static change => change.Sent is string or char
            && Encoding.UTF8.GetString(Encoding.UTF8.GetBytes($"{change.Sent}")) == $"{change.Arrived}"),
        new("a `decimal` zero with a minus sign", Routes.All, static change =>
            change is { Sent: decimal sent and 0m, Arrived: decimal now and 0m }
            && decimal.IsNegative(sent) && sent.Scale == now.Scale),
        new("a `Uri` made from a Unix path", Routes.All, static change =>
            change is { Sent: Uri { IsFile: true } sent, Arrived: Uri now } && sent.OriginalString == now.OriginalString)
        {
            CanOccur = !OperatingSystem.IsWindows(),
        },
        new("JSON null in a `JsonElement?`", Routes.All,
            static change => change is { Path: "NullableElement.Value", Sent: FreeJson { Text: "null" }, Arrived: null }),
        new("null in a `JsonDocument?`", Routes.All,
            static change => change is { Path: "Document.Value", Sent: null, Arrived: FreeJson { Text: "null" } }),
        new("a collection that is declared as an interface", Routes.All, static change =>
            change is { Sent: Type, Arrived: Type now } && now == typeof(List<int>)
            && change.Path.StartsWith("As", StringComparison.Ordinal)),
        new("a comparer that the property's initializer lacks", Messages, static change =>
            Samples.IsCustomComparer(change.Sent)
            && !change.Path.StartsWith(nameof(Samples.InitializedComparer), StringComparison.Ordinal)),
        new("items that only such a comparer tells apart", Messages,
            static change => change is { Path: "SortedSet.Value.Count", Sent: 2, Arrived: 1 }),
        new("with `WhenWritingDefault`, a value that equals its type's default", Routes.All, static change =>
            change.Sent is decimal or double or float or Half or DateTime or DateTimeOffset
            && change.Sent.Equals(change.Arrived)
            && ObjectGraph.Describe(change.Arrived) == ObjectGraph.Describe(Activator.CreateInstance(change.Sent.GetType())))
        {
            IsPossibleWith = static courier => courier.OmitsDefaults,
        },
    ];

    /// <summary>Whether this system has such values.</summary>
    public bool CanOccur { get; private init; } = true;

    /// <summary>Selects the settings that excuse the change.</summary>
    public Func<Courier, bool> IsPossibleWith { get; private init; } = static _ => true;

    private static bool IsEmptied(Difference change, string sample) =>
        change is { Sent: null, Arrived: byte[] and [] } && change.Path.StartsWith(sample, StringComparison.Ordinal);
}
