using System.Reflection;
using System.Text;
using System.Text.Json;
using RaftSim.Server;
using static RaftSim.Core.Tests.Server.Containers;
using static RaftSim.TestUtilities.Parcels;

namespace RaftSim.Core.Tests.Server;

/// <summary>Crosses the two tables of docs/reference/TYPED_STATE.md: each change of a type, in each shape that works.</summary>
public sealed class NestedTypeChangeTests
{
    private const string Whole = "^reads 3, 4$";
    private const string Renamed = "^stops.*Count";

    // The writer's type, the reader's type, and the outcome for a state and for a command. A row that First or OneKind reads
    // is a rollback, or an old server during the deploy.
    private static readonly (Type Writer, Type Reader, string State, string Command)[] _changes =
    [
        (typeof(First), typeof(OptionalMembers), Whole, Whole),
        (typeof(OptionalMembers), typeof(First), "^reads 3, 4; warns.*Note", Whole),
        (typeof(First), typeof(InitializedMember), Whole, Whole),
        (typeof(InitializedMember), typeof(First), "^reads 3, 4; warns.*Limit", "^stops.*Limit"),
        (typeof(First), typeof(RequiredMember), Whole, "^stops.*Fee"),
        (typeof(First), typeof(RemovedMember), "^reads 3, 4; warns.*Name", "^stops.*Name"),
        (typeof(First), typeof(RenamedMember), Renamed, Renamed),
        (typeof(First), typeof(KeptJsonName), Whole, Whole),
        (typeof(KeptJsonName), typeof(First), Whole, Whole),
        (typeof(First), typeof(OtherType), "^stops.*Count", "^stops.*Count"),
        (typeof(First), typeof(WiderType), Whole, Whole),
        (typeof(WiderType), typeof(First), Whole, Whole),
        (typeof(First), typeof(AddedValue), Whole, Whole),
        (typeof(AddedValue), typeof(First), Whole, Whole),
        (typeof(OneKind), typeof(AddedKind), Whole, Whole),
        (typeof(AddedKind), typeof(OneKind), Whole, Whole),
        (typeof(OneKind), typeof(RenamedKind), "^stops.*'box'", "^stops.*'box'"),
        (typeof(First), typeof(ReorderedValues), "^stops.*Size.Large is stored as 1", "^stops.*Size.Small is stored as 0"),
        (typeof(OneCopy), typeof(TwoCopies), Whole, Whole),
    ];

    // What a command may have only if it requires the new version, with the older type and what its error names.
    private static readonly (Type Writer, object Item, Type Reader, string Name)[] _newValues =
    [
        (typeof(OptionalMembers), OptionalMembers.Create(3) with { Note = "fragile" }, typeof(First), "Note"),
        (typeof(WiderType), WiderType.Create(3) with { Count = long.MaxValue }, typeof(First), "Count"),
        (typeof(AddedValue), AddedValue.Create(3) with { Size = MoreSizes.Huge }, typeof(First), "Size"),
        (typeof(AddedKind), new Tube(3), typeof(OneKind), "'tube'"),
    ];

    // The readers of a renamed member whose default was 5, each with its own default.
    private static readonly (Type Reader, int Default)[] _renames =
        [(typeof(Capped), 7), (typeof(CappedOnce), 7), (typeof(Uncapped), 0)];

    private interface IVersion
    {
        /// <summary>The description of its state, and of its commands.</summary>
        string Types { get; }

        /// <summary>Saves the given items, or else two usual ones.</summary>
        string Save(params object[] items);

        AppliedEntry Log(object? item = null);

        string Load(string snapshot, string types = "");

        string Apply(AppliedEntry entry, string types = "");
    }

    public static TheoryData<string> ShapeNames => [.. typeof(All<>).GetProperties().Select(shape => shape.Name)];

    [Theory]
    [MemberData(nameof(ShapeNames))]
    public void Each_change_has_its_documented_result(string shape) => AssertEach(_changes, change =>
    {
        string types = VersionOf(shape, change.Writer).Types;
        Assert.Matches(change.State, VersionOf(shape, change.Reader).Load(VersionOf(shape, change.Writer).Save(), types));
        Assert.Matches(change.Command, VersionOf(shape, change.Reader).Apply(VersionOf(shape, change.Writer).Log(), types));
    });

    [Theory]
    [MemberData(nameof(ShapeNames))]
    public void A_new_value_without_a_version_stops_the_older_server(string shape) => AssertEach(_newValues, value =>
        Assert.Matches(
            $"^stops.*{value.Name}", VersionOf(shape, value.Reader).Apply(VersionOf(shape, value.Writer).Log(value.Item))));

    // The values are empty, the old default, a new default and another one. Only the second object has them.
    [Theory]
    [MemberData(nameof(ShapeNames))]
    public void A_renamed_member_stops_the_server_whatever_its_value(string shape) =>
        AssertEach(_renames, rename => AssertEach<int>([0, 5, 7, 9], value =>
        {
            string snapshot = VersionOf(shape, typeof(Limited))
                .Save(new Limited(3) { Limit = rename.Default }, new Limited(4) { Limit = value });
            Assert.Matches("^stops.*Limit.*Cap", VersionOf(shape, rename.Reader).Load(snapshot));
        }));

    [Theory]
    [MemberData(nameof(ShapeNames))]
    public void An_unreadable_type_is_refused(string shape) => Assert.Contains(
        "Zoned.Zone: the type TimeZoneInfo is not supported",
        Assert.Throws<TargetInvocationException>(() => VersionOf(shape, typeof(Zoned))).InnerException!.Message,
        StringComparison.Ordinal);

    private static IVersion VersionOf(string shape, Type item)
    {
        Type container = typeof(All<>).MakeGenericType(item).GetProperty(shape)!.PropertyType;
        return (IVersion)Activator.CreateInstance(typeof(Version<,>).MakeGenericType(container, item))!;
    }

    private sealed class Version<TContainer, TItem> : IVersion
        where TContainer : IContainer<TItem>
        where TItem : IParcel<TItem>
    {
        private readonly StateHolder<TContainer> _machine =
            new(RaftSerializer.Json(ContainerJson.Default).Read<TContainer>("{}"u8.ToArray()), ContainerJson.Default);

        public string Types => _machine.StateTypes;

        public string Save(params object[] items)
        {
            Fill(items);
            return _machine.TakeSnapshot();
        }

        public AppliedEntry Log(object? item = null)
        {
            Fill(item is null ? [] : [item]);
            return _machine.Log(Encoding.UTF8.GetString(_machine.StateToJson()!));
        }

        public string Load(string snapshot, string types = "") => Describe(() => _machine.LoadSnapshot(snapshot, types));

        public string Apply(AppliedEntry entry, string types = "") =>
            TypeComparison.Of(types, _machine.Contract.Command, mayEdit: false, Assert.Fail)?.Misreadings is [var first, ..]
                ? $"stops: {first.Problem}"
                : Describe(() => _machine.ApplyEntry(entry));

        private void Fill(object[] items)
        {
            _machine.Value.Add(items is [TItem first, ..] ? first : TItem.Create(3));
            _machine.Value.Add(items is [_, TItem second] ? second : TItem.Create(4));
        }

        private string Describe(Func<TContainer> read)
        {
            string warnings = "";
            _machine.OnTypeProblem = warning => warnings += $"; warns: {warning}";
            try
            {
                IEnumerable<int> counts = read().GetItems().Select(item => item.GetCount());
                return $"reads {string.Join(", ", counts)}{warnings}";
            }
            catch (JsonException e)
            {
                return $"stops: {e.Message}";
            }
        }
    }
}
