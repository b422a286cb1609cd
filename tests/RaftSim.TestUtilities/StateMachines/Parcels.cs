using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace RaftSim.TestUtilities;

/// <summary>One version of a value that a <see cref="Depot"/> may use in any <see cref="TypeRole"/>.</summary>
/// <typeparam name="TSelf">That version.</typeparam>
public interface IParcel<out TSelf>
{
    /// <summary>Creates a value as the first version would: it sets nothing that was added later.</summary>
    static abstract TSelf Create(int count);

    int GetCount();

    /// <summary>Whether the first version cannot read the value.</summary>
    bool IsNew() => false;
}

/// <summary>The everyday changes of a type, as in docs/reference/TYPED_STATE.md.</summary>
public static partial class Parcels
{
    public enum Size { Small, Large }

    public enum MoreSizes { Small, Large, Huge }

    public enum ReorderedSize { Large, Small }

    public sealed record First(string Name, int Count, Size Size) : IParcel<First>
    {
        public static First Create(int count) => new("a", count, Size.Large);

        public int GetCount() => Count;
    }

    public sealed record OptionalMembers(string Name, int Count, Size Size, string? Note = null, int Fee = 0, long Limit = 10)
        : IParcel<OptionalMembers>
    {
        public bool IsUrgent { get; init; }

        public IList<string> Tags { get; } = [];

        public bool IsHeavy => Count > 5;

        public static OptionalMembers Create(int count) => new("a", count, Size.Large);

        public int GetCount() => Count;
    }

    public sealed record OtherDefault(string Name, int Count, Size Size, string? Note = null, int Fee = 0, long Limit = 20)
        : IParcel<OtherDefault>
    {
        public bool IsUrgent { get; init; }

        public IList<string> Tags { get; } = [];

        public bool IsHeavy => Count > 5;

        public static OtherDefault Create(int count) => new("a", count, Size.Large);

        public int GetCount() => Count;
    }

    // Its client sends the default in another spelling.
    public sealed record Discounted(string Name, int Count, Size Size, decimal Discount = 0, bool IsGift = false)
        : IParcel<Discounted>
    {
        public static Discounted Create(int count) => new("a", count, Size.Large, 0.00m);

        public int GetCount() => Count;

        public bool IsNew() => Discount != 0;
    }

    // The clients of the next three send one copy, so a total shows whether a default has replaced that value.
    public sealed record OneCopy(int Count, int Copies = 1) : IParcel<OneCopy>
    {
        public static OneCopy Create(int count) => new(count, 1);

        public int GetCount() => Count * Copies;
    }

    public sealed record TwoCopies(int Count, int Copies = 2) : IParcel<TwoCopies>
    {
        public static TwoCopies Create(int count) => new(count, 1);

        public int GetCount() => Count * Copies;
    }

    public sealed record RequiredCopies(int Count, int Copies) : IParcel<RequiredCopies>
    {
        public static RequiredCopies Create(int count) => new(count, 1);

        public int GetCount() => Count * Copies;
    }

    public sealed record RequiredMember(string Name, int Count, Size Size, int Fee) : IParcel<RequiredMember>
    {
        public static RequiredMember Create(int count) => new("a", count, Size.Large, 0);

        public int GetCount() => Count;
    }

    public sealed record InitializedMember(string Name, int Count, Size Size) : IParcel<InitializedMember>
    {
        public int Limit { get; set; } = 10;

        public static InitializedMember Create(int count) => new("a", count, Size.Large);

        public int GetCount() => Count;

        public bool IsNew() => true;
    }

    public sealed record RemovedMember(int Count, Size Size) : IParcel<RemovedMember>
    {
        public static RemovedMember Create(int count) => new(count, Size.Large);

        public int GetCount() => Count;
    }

    public sealed record RenamedMember(string Name, int Amount, Size Size) : IParcel<RenamedMember>
    {
        public static RenamedMember Create(int count) => new("a", count, Size.Large);

        public int GetCount() => Amount;
    }

    // It also renames the class.
    public sealed record KeptJsonName(string Name, [property: JsonPropertyName("Count")] int Amount, Size Size)
        : IParcel<KeptJsonName>
    {
        public static KeptJsonName Create(int count) => new("a", count, Size.Large);

        public int GetCount() => Amount;
    }

    public sealed record OtherType(string Name, string Count, Size Size) : IParcel<OtherType>
    {
        public static OtherType Create(int count) => new("a", $"{count}", Size.Large);

        public int GetCount() => int.Parse(Count, CultureInfo.InvariantCulture);
    }

    public sealed record WiderType(string Name, long Count, Size Size) : IParcel<WiderType>
    {
        public static WiderType Create(int count) => new("a", count, Size.Large);

        public int GetCount() => (int)Count;
    }

    public sealed record AddedValue(string Name, int Count, MoreSizes Size) : IParcel<AddedValue>
    {
        public static AddedValue Create(int count) => new("a", count, MoreSizes.Large);

        public int GetCount() => Count;

        public bool IsNew() => Size == MoreSizes.Huge;
    }

    public sealed record ReorderedValues(string Name, int Count, ReorderedSize Size) : IParcel<ReorderedValues>
    {
        public static ReorderedValues Create(int count) => new("a", count, ReorderedSize.Large);

        public int GetCount() => Count;
    }

    [JsonDerivedType(typeof(Box), "box")]
    public abstract record OneKind(int Count) : IParcel<OneKind>
    {
        public static OneKind Create(int count) => new Box(count);

        public int GetCount() => Count;
    }

    public sealed record Box(int Count) : OneKind(Count);

    [JsonDerivedType(typeof(Carton), "box"), JsonDerivedType(typeof(Tube), "tube")]
    public abstract record AddedKind(int Count) : IParcel<AddedKind>
    {
        public static AddedKind Create(int count) => new Carton(count);

        public int GetCount() => Count;

        public bool IsNew() => this is Tube;
    }

    public sealed record Carton(int Count) : AddedKind(Count);

    public sealed record Tube(int Count) : AddedKind(Count);

    [JsonDerivedType(typeof(Crate), "crate")]
    public abstract record RenamedKind(int Count) : IParcel<RenamedKind>
    {
        public static RenamedKind Create(int count) => new Crate(count);

        public int GetCount() => Count;
    }

    public sealed record Crate(int Count) : RenamedKind(Count);

    // The next four change a type inside a get-only list.
    public sealed class Order : IParcel<Order>
    {
        public IList<First> Lines { get; } = [];

        public static Order Create(int count) => new() { Lines = { First.Create(count) } };

        public int GetCount() => Lines.Sum(line => line.Count);
    }

    public sealed class RenamedLines : IParcel<RenamedLines>
    {
        public IList<RenamedMember> Lines { get; } = [];

        public static RenamedLines Create(int count) => new() { Lines = { RenamedMember.Create(count) } };

        public int GetCount() => Lines.Sum(line => line.Amount);
    }

    public sealed class NotedLines : IParcel<NotedLines>
    {
        public IList<OptionalMembers> Lines { get; } = [];

        public static NotedLines Create(int count) => new() { Lines = { new("a", count, Size.Large, "fragile") } };

        public int GetCount() => Lines.Sum(line => line.Count);
    }

    public sealed class UnreadLines : IParcel<UnreadLines>
    {
        public IList<PromotedLine> Lines { get; } = [];

        public static UnreadLines Create(int count) => new() { Lines = { new("a", count, Size.Large) } };

        public int GetCount() => Lines.Sum(line => line.Count);
    }

    public sealed record PromotedLine(string Name, int Count, Size Size, Promotion? Promotion = null);

    public abstract record Promotion;

    // The next four rename a member, and change its default. The first one's client sends an empty value.
    public sealed record Limited(int Count) : IParcel<Limited>
    {
        public int Limit { get; set; } = 5;

        public static Limited Create(int count) => new(count) { Limit = 0 };

        public int GetCount() => Count;
    }

    public sealed record Capped(int Count) : IParcel<Capped>
    {
        public int Cap { get; set; } = 7;

        public static Capped Create(int count) => new(count);

        public int GetCount() => Count;
    }

    public sealed record CappedOnce(int Count) : IParcel<CappedOnce>
    {
        public int Cap { get; init; } = 7;

        public static CappedOnce Create(int count) => new(count);

        public int GetCount() => Count;
    }

    public sealed record Uncapped(int Count, int Cap) : IParcel<Uncapped>
    {
        public static Uncapped Create(int count) => new(count, 0);

        public int GetCount() => Count;
    }

    // It gains a member whose type cannot be read.
    public sealed record Zoned(string Name, int Count, Size Size, TimeZoneInfo? Zone = null) : IParcel<Zoned>
    {
        public static Zoned Create(int count) => new("a", count, Size.Large);

        public int GetCount() => Count;
    }

    // Its client sends null, and a total shows whether the converter has read that.
    public sealed record ConvertedNull(
        string Name, int Count, Size Size, [property: JsonConverter(typeof(NullAsEmpty))] string? Text = null, int Fee = 0)
        : IParcel<ConvertedNull>
    {
        public static ConvertedNull Create(int count) => new("a", count, Size.Large);

        public int GetCount() => Text is null ? 0 : Count;
    }

    public sealed class NullAsEmpty : JsonConverter<string>
    {
        public override bool HandleNull => true;

        public override string Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            reader.GetString() ?? "";

        public override void Write(Utf8JsonWriter writer, string value, JsonSerializerOptions options) =>
            writer.WriteStringValue(value);
    }

    [JsonSerializable(typeof(List<First>)), JsonSerializable(typeof(List<OptionalMembers>))]
    [JsonSerializable(typeof(List<OtherDefault>)), JsonSerializable(typeof(List<RequiredMember>))]
    [JsonSerializable(typeof(List<InitializedMember>)), JsonSerializable(typeof(List<RemovedMember>))]
    [JsonSerializable(typeof(List<RenamedMember>)), JsonSerializable(typeof(List<KeptJsonName>))]
    [JsonSerializable(typeof(List<OtherType>)), JsonSerializable(typeof(List<WiderType>))]
    [JsonSerializable(typeof(List<AddedValue>)), JsonSerializable(typeof(List<ReorderedValues>))]
    [JsonSerializable(typeof(List<OneKind>)), JsonSerializable(typeof(List<AddedKind>))]
    [JsonSerializable(typeof(List<RenamedKind>)), JsonSerializable(typeof(List<Discounted>))]
    [JsonSerializable(typeof(List<OneCopy>)), JsonSerializable(typeof(List<TwoCopies>))]
    [JsonSerializable(typeof(List<RequiredCopies>)), JsonSerializable(typeof(List<ConvertedNull>))]
    [JsonSerializable(typeof(List<Order>)), JsonSerializable(typeof(List<RenamedLines>))]
    [JsonSerializable(typeof(List<NotedLines>)), JsonSerializable(typeof(List<UnreadLines>))]
    [JsonSerializable(typeof(List<Limited>)), JsonSerializable(typeof(List<Capped>))]
    public sealed partial class ParcelJson : JsonSerializerContext;
}
