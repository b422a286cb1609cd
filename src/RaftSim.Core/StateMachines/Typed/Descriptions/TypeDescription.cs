using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>
/// Describes the type of a state or command with what its JSON does not show: the names behind the numbers of an enum, and the
/// members that are computed or may be omitted. <see cref="StoredType"/> reads it, and docs/internals/STORAGE.md has the format.
/// </summary>
internal sealed class TypeDescription
{
    /// <summary>The number of the format. It grows only with a change that an earlier release would misunderstand.</summary>
    public const int Format = 1;

    private readonly List<TypeShape> _shapes;
    private readonly string[] _excluded;
    private bool _hasValues;

    /// <summary>Describes a type.</summary>
    /// <param name="root">The type.</param>
    /// <param name="excluded">The enum values and defaults to leave out, as <see cref="DroppedMembers"/> names them.</param>
    public TypeDescription(TypeShape root, string[] excluded)
    {
        _shapes = [root];
        _excluded = excluded;
        JsonArray types = [];
        for (int i = 0; i < _shapes.Count; i++)
        {
            types.Add((JsonNode)Describe(_shapes[i]));
        }

        string text = new JsonObject { ["format"] = Format, ["types"] = types }.ToJsonString();
        Text = text.Length <= Limits.CommandBytesMax ? text : "";
    }

    /// <summary>The description, in ASCII; empty if it does not fit into a log entry.</summary>
    public string Text { get; }

    /// <summary>Whether it has an enum or an omitted default, which another version could read as something else.</summary>
    public bool CanBeMisread => _hasValues && Text.Length > 0;

    private static JsonObject ObjectOf(IEnumerable<(string Name, JsonNode? Value)> members)
    {
        JsonObject all = [];
        foreach ((string name, JsonNode? value) in members.Where(static one => one.Value is not null))
        {
            all[name] = value;
        }

        return all;
    }

    private static JsonArray? ComputedMembersOf(TypeShape shape)
    {
        JsonNode?[] names =
        [
            .. shape.Members.Where(member => member.Json is not null && shape.IsSkipped(member))
                .Select(static member => JsonValue.Create(member.Json!.Name)),
        ];
        return names.Length > 0 ? new(names) : null;
    }

    // A combination such as All may grow with its enum, and its bits are described anyway.
    private static bool IsCombination(Type flags, object value) =>
        Enum.Format(flags, value, "X").Trim('0') is not ("" or "1" or "2" or "4" or "8");

    private JsonObject Describe(TypeShape shape)
    {
        if (shape.EnumType is { } type)
        {
            return DescribeEnum(shape, type);
        }

        if (shape.Info.Kind == JsonTypeInfoKind.Object)
        {
            return ObjectOf(
            [
                ("members", ObjectOf(shape.LoadedMembers.Select(one => (one.Json!.Name, (JsonNode?)Describe(one, shape))))),
                ("computed", ComputedMembersOf(shape)),
                ("kinds", shape.Kinds.Any() ? ObjectOf(shape.Kinds.Select(kind => (kind.Name, PositionOf(kind.Shape)))) : null),
            ]);
        }

        // System.Text.Json writes the name of an enum as a key, even if it writes the number as a value.
        TypeShape? keys = shape.Key is { HasCustomConverter: true } ? shape.Key : null;
        return ObjectOf([("items", PositionOf(shape.Element)), ("keys", PositionOf(keys))]);
    }

    private JsonObject Describe(MemberShape member, TypeShape owner)
    {
        JsonObject described = ObjectOf([("type", PositionOf(owner.ConvertedShapeOf(member)))]);
        if (OmittedValues.WrittenBy(owner, member) is { } omitted
            && !_excluded.Contains(DroppedMembers.NameOf(owner, member.Json!.Name)))
        {
            _hasValues = true;
            described["omitted"] = JsonNode.Parse(omitted);
        }

        return described;
    }

    private JsonObject DescribeEnum(TypeShape shape, Type type)
    {
        _hasValues = true;
        bool isFlags = type.IsDefined(typeof(FlagsAttribute), inherit: false);
        IEnumerable<(string, JsonNode?)> values =
            from name in Enum.GetNames(type)
            let value = Enum.Parse(type, name)
            where !(isFlags && IsCombination(type, value)) && !_excluded.Contains(DroppedMembers.NameOf(type, name))
            let json = JsonValues.TryWrite(value, shape)
            select (name, json is null ? null : JsonNode.Parse(json));
        return ObjectOf([("values", ObjectOf(values)), ("flags", isFlags ? JsonValue.Create(true) : null)]);
    }

    private JsonNode? PositionOf(TypeShape? shape)
    {
        if (shape is null or { Info.Kind: JsonTypeInfoKind.None, EnumType: null })
        {
            return null;
        }

        if (!_shapes.Contains(shape))
        {
            _shapes.Add(shape);
        }

        return _shapes.IndexOf(shape);
    }
}
