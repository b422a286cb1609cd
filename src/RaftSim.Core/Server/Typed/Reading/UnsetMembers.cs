using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace RaftSim.Server;

/// <summary>
/// Removes the members from a command that make no difference to it: optional ones with their default value, and those that are
/// not read. A version of the program that lacks such a member can then apply the command. Reading stays strict, because a
/// lenient leader would accept commands that stop the servers of an earlier release.
/// </summary>
internal static class UnsetMembers
{
    public static bool MayOccurIn(TypeShape root) => root.Reachable(static member => member.IsLoaded).Exists(MayHaveUnset);

    public static ReadOnlyMemory<byte> RemoveFrom(ReadOnlyMemory<byte> command, TypeShape root)
    {
        JsonEditor editor = new(command);
        using JsonDocument document = JsonWalker.Parse(command, root);
        JsonWalker.ForEachObject(document.RootElement, root, (json, declared) =>
        {
            TypeShape shape = declared.DerivedTypeOf(json);
            editor.Remove(json, property => IsUnset(property, shape));
            return true;
        });
        return editor.ToBytes();
    }

    private static bool MayHaveUnset(TypeShape shape) => shape.Members.Any(member => MayBeUnset(member, shape));

    private static bool MayBeUnset(MemberShape member, TypeShape owner) =>
        member.Json is not null && (IsSkipped(member, owner) || owner.DefaultsOf(member).Unset is not null);

    // The serializer also reads members that have no role here: those of .NET's own types, and those that it populates.
    private static bool IsSkipped(MemberShape member, TypeShape owner)
    {
        JsonObjectCreationHandling handling = member.Json!.ObjectCreationHandling
            ?? owner.Info.PreferredPropertyObjectCreationHandling ?? owner.Info.Options.PreferredObjectCreationHandling;
        return !member.IsLoaded && !owner.IsOpaque && handling != JsonObjectCreationHandling.Populate;
    }

    private static bool IsUnset(JsonProperty property, TypeShape shape)
    {
        if (shape.MemberOf(property) is not { } member)
        {
            return false;
        }

        ReadOnlySpan<byte> value = JsonMarshal.GetRawUtf8Value(property.Value);
        return IsSkipped(member, shape) || (shape.DefaultsOf(member).Unset is { } unset && value.SequenceEqual(unset));
    }
}
