using System.Collections;
using System.Text.Json;

namespace RaftSim.Server;

/// <summary>
/// Separates the members of a command that make no difference to it: optional ones with their default value, and those that are
/// not read. A version of the program that lacks such a member skips it. One that has it gets the value that was sent, whatever
/// its own default is. All other members are read strictly.
/// </summary>
internal static class UnsetMembers
{
    public static bool MayOccurIn(TypeShape root) => root.Reachable(static member => member.IsLoaded).Exists(MayHaveUnset);

    /// <summary>Whether a type has no extension data, which would receive the unset members of another version.</summary>
    public static bool AreRefusedIfUnknown(TypeShape? root) =>
        root is not null && !root.Reachable(static member => member.IsLoaded).Exists(static shape => shape.HasExtensionData);

    /// <summary>Returns <see langword="null"/> if the command has no unset member.</summary>
    public static ShortenedCommand? RemoveFrom(ReadOnlyMemory<byte> command, TypeShape root)
    {
        JsonEditor editor = Edit(command, root, static (editor, property, shape) =>
        {
            if (shape.MemberOf(property) is not { } member)
            {
                return false;
            }

            // Release 0.7.0 would replay a removed 0.00 as 0, and a removed null without its converter, so these stay.
            MemberDefaults defaults = shape.DefaultsOf(member);
            if (defaults.IsOtherSpelling(property.Value) || (defaults.IsReadAsOther && defaults.IsUnset(property.Value)))
            {
                editor.Mark(property.Value);
                return false;
            }

            return shape.IsSkipped(member) || defaults.IsUnset(property.Value);
        });
        return editor.HasEdits ? ShortenedCommand.Split(command.Span, editor) : null;
    }

    /// <summary>Returns a command as it was sent, without the unset members that the reader's types lack.</summary>
    public static ReadOnlyMemory<byte> Restore(ShortenedCommand command, TypeShape root)
    {
        ReadOnlyMemory<byte> sent = command.Join(out BitArray isUnset);
        return Edit(sent, root, (editor, property, shape) =>
        {
            if (!isUnset[editor.EndOf(property.Value)])
            {
                return false;
            }

            if (shape.MemberOf(property) is not { } member)
            {
                return !shape.Declares(property.Name);
            }

            // A newer version may have widened the member to a decimal, and an integer cannot be read from 0.00.
            if (shape.DefaultsOf(member).IsInteger)
            {
                Respell(editor, property, shape);
            }

            return false;
        }).ToBytes();
    }

    private static void Respell(JsonEditor editor, JsonProperty property, TypeShape shape)
    {
        if (shape.MemberOf(property) is { } member && shape.DefaultsOf(member).IsOtherSpelling(property.Value))
        {
            editor.Replace(property.Value, shape.DefaultsOf(member).Unset!);
        }
    }

    // The visitor gets each property with the type of its object, and returns whether to remove it.
    private static JsonEditor Edit(
        ReadOnlyMemory<byte> command, TypeShape root, Func<JsonEditor, JsonProperty, TypeShape, bool> visit)
    {
        JsonEditor editor = new(command);
        using JsonDocument document = JsonWalker.Parse(command, root);
        JsonWalker.ForEachObject(document.RootElement, root, (json, declared) =>
        {
            TypeShape shape = declared.DerivedTypeOf(json);
            editor.Remove(json, property => !declared.IsMetadata(property) && visit(editor, property, shape));
            return true;
        });
        return editor;
    }

    private static bool MayHaveUnset(TypeShape shape) => shape.Members.Any(member => MayBeUnset(member, shape));

    private static bool MayBeUnset(MemberShape member, TypeShape owner) =>
        member.Json is not null && (owner.IsSkipped(member) || owner.DefaultsOf(member).Unset is not null);
}
