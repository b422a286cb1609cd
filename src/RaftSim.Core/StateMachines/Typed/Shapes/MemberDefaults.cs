using System.Globalization;
using System.Runtime.InteropServices;
using System.Text.Json;

namespace RaftSim.Server;

/// <summary>What a member holds if nothing sets it.</summary>
internal sealed record MemberDefaults
{
    /// <summary>The value that it is read with if JSON lacks it; <see langword="null"/> if a command must have it.</summary>
    public byte[]? IfMissing { get; private init; }

    /// <summary>That value, if it is the same on every server, so that a command can omit it.</summary>
    public byte[]? Unset { get; private init; }

    /// <summary>Whether a converter reads <see cref="Unset"/> as another value than the default, such as null as "".</summary>
    public bool IsReadAsOther { get; private init; }

    /// <summary>
    /// Whether it may be an init-only member with an initializer. <see cref="InitOnlyMembers"/> overwrites that value with null
    /// or 0 if JSON lacks the member.
    /// </summary>
    public bool LosesInitializer { get; private init; }

    /// <summary>That initializer's value, if it is known and constant.</summary>
    public byte[]? InitialValue { get; private init; }

    public bool IsInteger => Value is sbyte or byte or short or ushort or int or uint or long or ulong;

    private object? Value { get; init; }

    private JsonElement ValueAsJson { get; init; }

    private TypeShape? Shape { get; init; }

    public static MemberDefaults Of(MemberShape member, TypeShape owner)
    {
        if (!member.IsLoaded || RequestValidator.IsRequired(member.Json!) || owner.ConvertedShapeOf(member) is not { } shape)
        {
            return new();
        }

        object? zero = TypeFacts.DefaultOf(member.Type);
        object? initial = owner.Prototype is null ? zero : member.GetInitialValue(owner.Prototype);
        object? ifMissing = member.IsArgument ? member.GetValueIfMissing(owner.Prototype) ?? zero : initial;
        bool hasInitializer = !Equals(initial, zero);
        bool isInitOnlyWithValue = member.IsInitOnly && hasInitializer;
        bool isConstant = member.IsArgument ? !isInitOnlyWithValue : IsConstant(initial, shape);
        byte[]? json = JsonValues.TryWrite(ifMissing, shape);
        byte[]? unset = isConstant && json is not null && IsSameAsMissing(json, ifMissing, member, shape) ? json : null;
        return new()
        {
            Value = ifMissing,
            ValueAsJson = json is null ? default : JsonElement.Parse(json),
            Shape = shape,
            IfMissing = json,
            Unset = unset,
            IsReadAsOther = unset is not null && IsChangedByReading(unset, ifMissing, member, shape),
            LosesInitializer = member.IsInitOnly && (hasInitializer || owner.Prototype is null),
            InitialValue = isInitOnlyWithValue ? InitialValueOf(member, owner, shape) : null,
        };
    }

    /// <summary>Whether a value has the bytes of <see cref="Unset"/>.</summary>
    public bool IsUnset(JsonElement value) => JsonMarshal.GetRawUtf8Value(value).SequenceEqual(Unset);

    /// <summary>Whether a value equals <see cref="Unset"/>, but is written in another way, as 0.00 for 0.</summary>
    public bool IsOtherSpelling(JsonElement value) => Unset is not null && !IsUnset(value) && Value switch
    {
        Enum => JsonValues.TryRead(value, Shape, out object? read) && Value.Equals(read),
        decimal number when value.ValueKind == JsonValueKind.String =>
            decimal.TryParse(value.GetString(), NumberStyles.Float, CultureInfo.InvariantCulture, out decimal read)
            && read == number,
        _ => JsonElement.DeepEquals(value, ValueAsJson),
    };

    // An initializer may read a clock or the environment, so no other number or text is known to be the same on every server.
    private static bool IsConstant(object? initial, TypeShape shape) => initial is null or bool or Enum
        || initial.Equals(TypeFacts.DefaultOf(initial.GetType()))
        || (JsonValues.TryWrite(initial, shape) is { } json && JsonValues.IsEmpty(JsonElement.Parse(json)));

    // A setter or a converter can tell a missing member from one that has the default value, as in a JSON merge patch.
    private static bool IsSameAsMissing(byte[] json, object? value, MemberShape member, TypeShape shape) =>
        member.HasPlainAccessors && (value is not ValueType || IsReadBack(json, value, shape));

    private static bool IsReadBack(byte[] json, object value, TypeShape shape) =>
        JsonValues.TryRead(JsonElement.Parse(json), shape, out object? read) && value.Equals(read);

    private static bool IsChangedByReading(byte[] json, object? value, MemberShape member, TypeShape shape)
    {
        // The shape of a Nullable<T> may be that of T, whose converter never gets a null.
        if (shape.Info.Type != member.Type || !JsonValues.TryRead(JsonElement.Parse(json), shape, out object? read))
        {
            return false;
        }

        return value is null or string ? !Equals(value, read) : !JsonValues.AreEqual(value, read, shape);
    }

    private static byte[]? InitialValueOf(MemberShape member, TypeShape owner, TypeShape shape)
    {
        object? initial = member.GetInitialValue(owner.Prototype);
        bool isStable = JsonValues.AreEqual(initial, member.GetInitialValue(owner.Construct()), shape);
        return isStable ? JsonValues.TryWrite(initial, shape) : null;
    }
}
