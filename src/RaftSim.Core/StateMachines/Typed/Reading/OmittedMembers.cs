using System.Runtime.InteropServices;
using System.Text.Json;

namespace RaftSim.Server;

/// <summary>
/// Completes the logged commands of a version that has omitted null or 0 in a member which this version requires. Without the
/// description in the log, such a member would look like a new one.
/// </summary>
/// <param name="description">The <see cref="TypeDescription"/> of those commands.</param>
/// <param name="root">This version's type of commands; <see langword="null"/> with a custom serializer.</param>
internal sealed class OmittedMembers(string description, TypeShape? root)
{
    // CommandTypeCheck warns of a description that cannot be read.
    private readonly TypeComparison? _types = TypeComparison.Of(description, root, mayEdit: false, warn: null);

    public string Description => description;

    /// <summary>Returns a command with the values that it has omitted and this version requires.</summary>
    public ReadOnlyMemory<byte> AddTo(ReadOnlyMemory<byte> command)
    {
        if (root is null || _types is not { RequiresOmittedMember: true } types)
        {
            return command;
        }

        JsonEditor editor = new(command);
        using JsonDocument document = JsonWalker.Parse(command, root);
        JsonWalker.ForEachObject(document.RootElement, root, (json, declared) =>
        {
            TypeShape owner = declared.DerivedTypeOf(json);
            List<(MemberShape, byte[])> values = [];
            foreach (MemberShape member in owner.LoadedMembers)
            {
                if (RequestValidator.IsRequired(member.Json!) && types.FindOmitted(owner, member) is { } omitted
                    && owner.IsMissing(member, json))
                {
                    values.Add((member, JsonMarshal.GetRawUtf8Value(omitted.Value).ToArray()));
                }
            }

            editor.Append(json, values);
            return true;
        });
        return editor.ToBytes();
    }
}
