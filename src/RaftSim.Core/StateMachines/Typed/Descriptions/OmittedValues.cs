using System.Text.Json;

namespace RaftSim.Server;

/// <summary>The JSON of what a missing member stands for, in the version that writes and in the one that reads.</summary>
internal static class OmittedValues
{
    /// <summary>Returns the null or zero that is omitted; <see langword="null"/> if stored JSON always has the member.</summary>
    public static byte[]? WrittenBy(TypeShape owner, MemberShape member) =>
        !member.IsAlwaysWritten && ZeroOf(owner, member) is { } zero && zero.SequenceEqual(ReadBy(owner, member, mayEdit: false))
            ? zero
            : null;

    /// <summary>Returns what a missing member is read as; <see langword="null"/> if reading fails, or it is unknown.</summary>
    /// <param name="owner">The type that has the member.</param>
    /// <param name="member">The member.</param>
    /// <param name="mayEdit">Whether <see cref="SchemaDrift"/> inserts the initial values of init-only members.</param>
    public static byte[]? ReadBy(TypeShape owner, MemberShape member, bool mayEdit) => member.Json!.IsRequired
        ? null
        : SchemaDrift.InsertedValueOf(member, owner, mayEdit) ?? owner.DefaultsOf(member).IfMissing ?? ZeroOf(owner, member);

    /// <summary>Whether an omitted value equals what is read in its place. A struct may have gained a member.</summary>
    public static bool AreSame(JsonElement omitted, byte[] read, TypeShape? shape) =>
        (omitted.ValueKind == JsonValueKind.Null && read.AsSpan().SequenceEqual("null"u8))
        || (JsonValues.TryRead(omitted, shape, out object? value) && read.SequenceEqual(JsonValues.TryWrite(value, shape)));

    private static byte[]? ZeroOf(TypeShape owner, MemberShape member) =>
        JsonValues.TryWrite(TypeFacts.DefaultOf(member.Type), owner.ConvertedShapeOf(member));
}
