using System.Text;

namespace RaftSim.Core.Tests.Server.Values;

/// <summary>A way in which JSON changes a value.</summary>
/// <param name="Value">Describes the values.</param>
/// <param name="Where">The routes on which the change occurs.</param>
/// <param name="Matches">Recognizes the change, and no other.</param>
internal sealed record KnownChange(string Value, Routes Where, Func<Difference, bool> Matches)
{
    private const Routes Requests = Routes.Command | Routes.Query;
    private const Routes Messages = Routes.All & ~Routes.Snapshot;

    public static IReadOnlyList<KnownChange> All { get; } =
    [
        new("null in a `byte[]` without nullable annotations", Requests, static change =>
            change is { Sent: null, Arrived: byte[] and [], Path: "UnannotatedBytes.Value" })
        {
            IsRefusedInRequests = true,
        },
        new("a local `DateTime`", Routes.All, static change =>
            change is { Sent: DateTime { Kind: DateTimeKind.Local }, Arrived: DateTime { Kind: DateTimeKind.Local } })
        {
            IsPossibleWith = static courier => courier.CrossesZones,
            IsRefusedInRequests = true,
        },
        new("half of a surrogate pair", Messages, static change => change.Sent is string or char
            && Encoding.UTF8.GetString(Encoding.UTF8.GetBytes($"{change.Sent}")) == $"{change.Arrived}")
        {
            IsRefusedInRequests = true,
        },
        new("a `decimal` zero with a minus sign", Routes.All, static change =>
            change is { Sent: decimal sent and 0m, Arrived: decimal now and 0m }
            && decimal.IsNegative(sent) && sent.Scale == now.Scale),
        new("a `Uri` made from a Unix path", Routes.All, static change =>
            change is { Sent: Uri { IsFile: true } sent, Arrived: Uri now } && sent.OriginalString == now.OriginalString)
        {
            CanOccur = !OperatingSystem.IsWindows(),
            IsRefusedInRequests = true,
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
            static change => change is { Path: "SortedSet.Value.Count", Sent: 2, Arrived: 1 })
        {
            IsRefusedInRequests = true,
        },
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

    /// <summary>Whether a command or a query changes only with the checks turned off.</summary>
    public bool IsRefusedInRequests { get; private init; }

    public bool IsExcused(Courier courier, Routes route) =>
        Where.HasFlag(route) && IsPossibleWith(courier) && !(IsRefusedInRequests && courier.IsStrict && Requests.HasFlag(route));
}
