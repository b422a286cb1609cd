using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>The options for reading a context's types. Values are always written with the context's own options.</summary>
internal sealed class JsonReadOptions
{
    /// <summary>Creates the options.</summary>
    /// <param name="context">The user's context.</param>
    /// <param name="shapes">Its types.</param>
    /// <param name="repairs">Whether read-only members are read, and stacks keep their order.</param>
    public JsonReadOptions(JsonSerializerContext context, TypeShapes shapes, bool repairs)
    {
        IJsonTypeInfoResolver resolver = context.WithAddedModifier(new ComparerRestorer(shapes).AddCallback);
        if (repairs)
        {
            resolver = resolver.WithAddedModifier(new ReadOnlyMembers(shapes).AddSetters).WithAddedModifier(KeepStackOrder);
        }

        resolver = resolver.WithAddedModifier(new InitOnlyMembers(shapes).AddCallbacks);
        Lenient = new(context.Options) { TypeInfoResolver = resolver };
        Strict = new(context.Options)
        {
            TypeInfoResolver = resolver.WithAddedModifier(RequestValidator.RequireParameters),
            UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
            AllowDuplicateProperties = false,
            AllowOutOfOrderMetadataProperties = true,
        };
        Lenient.MakeReadOnly();
        Strict.MakeReadOnly();
    }

    /// <summary>For states, results and events, because a later version may add members to them.</summary>
    public JsonSerializerOptions Lenient { get; }

    /// <summary>For commands and queries, so that a state machine gets only what their types declare.</summary>
    public JsonSerializerOptions Strict { get; }

    /// <summary>Whether the repairs change how a type is read, at any depth.</summary>
    public static bool HasRepairs(TypeShape shape) => DescribeRepairs(shape).Any();

    /// <summary>Names what a value loses if it is read without the repairs.</summary>
    public static IEnumerable<string> DescribeRepairs(TypeShape shape) =>
        shape.Reachable(member => member.IsLoaded).SelectMany(RepairsOf);

    private static IEnumerable<string> RepairsOf(TypeShape shape) => IsStack(shape.Info)
        ? [$"the order of {shape.Name}"]
        : from member in shape.Members where ReadOnlyMembers.AppliesTo(member, shape) select $"{shape.Name}.{member.Name}";

    private static bool IsStack(JsonTypeInfo info) =>
        info.Kind == JsonTypeInfoKind.Enumerable && CollectionItems.IsStack(info.Type);

    // A stack is written from the top, and System.Text.Json pushes the items in that order.
    private static void KeepStackOrder(JsonTypeInfo info)
    {
        if (IsStack(info))
        {
            info.OnDeserialized = Reverse + info.OnDeserialized;
        }

        static void Reverse(object stack) => CollectionItems.Replace(stack, CollectionItems.ToArray(stack).Reverse());
    }
}
