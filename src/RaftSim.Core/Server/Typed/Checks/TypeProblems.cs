using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>
/// Finds the members that do not survive serialization, each with its remedy. A declaration never proves that data is lost,
/// because the member may be unused or a cache, so these are warnings, except in strict mode.
/// </summary>
[UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "A type without metadata is only left unreported.")]
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "A constructor without metadata is only left unreported.")]
internal sealed class TypeProblems(TypeShapes shapes)
{
    private const string NotLoaded = "is saved but not loaded: give it a setter, or a parameter in a [JsonConstructor]";

    private readonly List<TypeShape> _visited = [];
    private readonly List<string> _problems = [];

    /// <summary>Whether to leave out the non-public fields of types that load other members.</summary>
    public bool SkipsCaches { get; init; }

    /// <summary>Whether to report every member that is written but not loaded, also a constant or a computed one.</summary>
    public bool ReportsUnloaded { get; init; }

    public IReadOnlyList<string> Find(Type type)
    {
        try
        {
            // Clients choose the type as which they read a result that is declared as object.
            if (type != typeof(object))
            {
                Visit(shapes.Find(type), TypeFacts.NameOf(type));
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            _problems.Add($"{TypeFacts.NameOf(type)} cannot be checked: {e.Message}");
        }

        return _problems;
    }

    /// <summary>
    /// Continues the remedy for a property. One of a type with unsaved fields may be the only view of their data, and its
    /// attribute would also end the warning about them.
    /// </summary>
    public static string OfferToIgnore(TypeShape owner) => owner.MayHaveHiddenFields
        ? ""
        : ", or mark it [JsonIgnore] if it follows from other members, unless an earlier version stored data in it";

    /// <summary>Whether a member is named like a parameter of any constructor of its type.</summary>
    public static bool IsParameter(TypeShape owner, MemberShape member) => owner.Info.Type
        .GetConstructors(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
        .SelectMany(constructor => constructor.GetParameters())
        .Any(parameter => HasNameOf(parameter, member));

    private static string? ProblemOf(TypeShape shape)
    {
        Type type = shape.Info.Type;
        if (shape.IsOpaque)
        {
            return UnreadableTypes.Unsupported;
        }

        if (shape.IsReadAsJsonElement)
        {
            return "is read as JsonElement: declare the actual type, or JsonElement";
        }

        bool isImmutableStack = TypeFacts.Is(type, typeof(ImmutableStack<>)) || TypeFacts.Is(type, typeof(IImmutableStack<>));
        if (isImmutableStack && shape.Element is not null)
        {
            return "is read in reverse order: use ImmutableList<T> or Stack<T>";
        }

        if (TypeFacts.IsFramework(type) && shape.Members.Any(member => member.Role == MemberRole.Unwritten))
        {
            return "has fields that are not saved: set IncludeFields in [JsonSourceGenerationOptions], or use a record";
        }

        if (FindUndeclaredSubclass(shape.Info) is { } derived)
        {
            return $"cannot hold a {derived.Name}: add [JsonDerivedType] with a discriminator for it";
        }

        return UnreadableTypes.ReasonFor(shape);
    }

    private static Type? FindUndeclaredSubclass(JsonTypeInfo info)
    {
        if (info.Kind != JsonTypeInfoKind.Object || info.Type.IsSealed || TypeFacts.IsFramework(info.Type))
        {
            return null;
        }

        IEnumerable<Type> declared = (info.PolymorphismOptions?.DerivedTypes ?? [])
            .Where(derived => derived.TypeDiscriminator is not null).Select(derived => derived.DerivedType);
        return info.Type.Assembly.GetTypes()
            .Where(type => type != info.Type && !type.IsAbstract && !type.IsGenericType && type.IsAssignableTo(info.Type))
            .Except(declared).FirstOrDefault();
    }

    private string? ProblemOf(TypeShape owner, MemberShape member) => member.Role switch
    {
        MemberRole.Unwritten when owner.Element is not null =>
            "is not saved, because only a collection's items are: use a class that has the collection as a property",
        MemberRole.Unwritten when member.Member is FieldInfo =>
            "is not saved: make it a property, add [JsonInclude], or set IncludeFields in [JsonSourceGenerationOptions]",
        MemberRole.Unwritten => "is not saved: make its getter public",
        MemberRole.NonPublicSetter when member.IsOmittedAsReadOnly =>
            "is not saved: make its setter public, or remove IgnoreReadOnlyProperties",
        MemberRole.GetOnly when Varies(owner, member) => NotLoaded,
        MemberRole.GetOnly when owner.ShapeOf(member)?.Info.Kind != JsonTypeInfoKind.None
            && IsSetByOtherConstructor(owner, member) => NotLoaded,
        MemberRole.GetOnly or MemberRole.Computed when ReportsUnloaded && !IsOmittedWithoutSetter(owner, member) =>
            $"is saved but not loaded: give it a setter, which may be private{OfferToIgnore(owner)}"
            + (owner.MayHaveHiddenFields ? ", and must fill any field that the member shows" : ""),
        MemberRole.Populated when StartsAsNull(owner, member) && Varies(owner, member) => NotLoaded,
        MemberRole.Populated when IsSetByOtherConstructor(owner, member)
            && !ReadOnlyMembers.CanAssignAnyValue(member, owner, member.GetInitialValue(owner.Prototype)) =>
            "may load as another value than a constructor gave it: give it a setter, or a parameter in a [JsonConstructor]",
        MemberRole.Populated when owner.ShapeOf(member) is { HasExtensionData: true } =>
            "is loaded without its extension data: give it a setter",
        MemberRole.Settable or MemberRole.NonPublicSetter when LosesDefault(owner, member) =>
            "is omitted when it is null or zero, and then loads as its initial value: "
            + "add [JsonIgnore(Condition = JsonIgnoreCondition.Never)]",
        _ => null,
    };

    // IgnoreReadOnlyProperties does not apply to collections.
    private static bool IsOmittedWithoutSetter(TypeShape owner, MemberShape member) =>
        owner.Info.Options.IgnoreReadOnlyProperties && member.Member is PropertyInfo && owner.ShapeOf(member)?.Element is null;

    // The serializer calls one constructor. A parameter of another one has the member's name, or its type and no member's name.
    private static bool IsSetByOtherConstructor(TypeShape owner, MemberShape member) => owner.Info.Type
        .GetConstructors(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
        .Where(constructor => !constructor.Equals(owner.Info.ConstructorAttributeProvider))
        .SelectMany(constructor => constructor.GetParameters())
        .Any(parameter => Array.Find(owner.Members, one => HasNameOf(parameter, one)) is { } named
            ? ReferenceEquals(named, member)
            : parameter.ParameterType.IsAssignableTo(member.Type)
                || (parameter.ParameterType.IsInterface && member.Type.IsAssignableTo(parameter.ParameterType)));

    private static bool HasNameOf(ParameterInfo parameter, MemberShape member) =>
        string.Equals(parameter.Name, member.Name, StringComparison.OrdinalIgnoreCase);

    private static bool StartsAsNull(TypeShape owner, MemberShape member) =>
        owner.Prototype is { } prototype && member.GetInitialValue(prototype) is null;

    // With a single constructor, a get-only member is a constant or follows from the parameters, unless it is random.
    private static bool Varies(TypeShape owner, MemberShape member)
    {
        object? initial = member.GetInitialValue(owner.Prototype);
        bool isRandom = initial is IComparable && !initial.Equals(member.GetInitialValue(owner.Construct()));
        bool mayChange = initial is JsonNode || (member.HasConverter && initial is not (ValueType or string));
        bool bypassesParameters = owner.Info.CreateObject is not null && owner.Info.Type.GetConstructors().Any(HasParameters);
        bool isLeftUnset = bypassesParameters && (initial is null || (initial is ValueType && IsZero(initial)));
        return IsParameter(owner, member) || isRandom || mayChange || isLeftUnset || member.Json!.IsExtensionData;

        static bool HasParameters(ConstructorInfo constructor) => constructor.GetParameters().Length > 0;
    }

    private static bool LosesDefault(TypeShape owner, MemberShape member)
    {
        JsonPropertyInfo json = member.Json!;
        JsonIgnoreCondition condition = member.IgnoreCondition;
        if (condition == JsonIgnoreCondition.Never)
        {
            return false;
        }

        object? initial =
            json.AssociatedParameter is { } parameter ? parameter.DefaultValue : member.GetInitialValue(owner.Prototype);
        if (initial is null || json.IsGetNullable)
        {
            return initial is not null;
        }

        return condition == JsonIgnoreCondition.WhenWritingDefault && member.Type.IsValueType && !IsZero(initial);
    }

    private static bool IsZero(object value) => value.Equals(TypeFacts.DefaultOf(value.GetType()));

    private void Visit(TypeShape? shape, string usedBy)
    {
        if (shape is null)
        {
            return;
        }

        string name = TypeFacts.NameOf(shape.Info.Type);
        if (ProblemOf(shape) is { } problem)
        {
            _problems.Add($"{usedBy}: the type {name} {problem}");
        }

        if (TypeFacts.IsFramework(shape.Info.Type))
        {
            // The remedy is at the user's member, so each one is named.
            Visit(shape.Element, usedBy);
            foreach (MemberShape member in shape.Members.Where(member => member.IsLoaded && TypeFacts.IsTuple(shape.Info.Type)))
            {
                Visit(shapes.Find(member.Type), usedBy);
            }
        }
        else if (!_visited.Contains(shape))
        {
            _visited.Add(shape);
            VisitUserType(shape, name);
        }
    }

    private void VisitUserType(TypeShape shape, string name)
    {
        foreach (TypeShape? inner in shape.DerivedTypes.Append(shape.Element))
        {
            Visit(inner, name);
        }

        foreach (MemberShape member in shape.Members)
        {
            if (ProblemOf(shape, member) is { } problem)
            {
                _problems.Add($"{name}.{member.Name} {problem}");
            }

            if (member.IsLoaded && !member.HasConverter)
            {
                Visit(shapes.Find(member.Type), $"{name}.{member.Name}");
            }

            if (shape.SkippedMembers.Contains(member))
            {
                _problems.Add($"{name}.{member.Name} is not read at all, {ReadOnlyMembers.SkipReason}");
            }
        }

        // A custom collection keeps its items in such fields.
        if (shape.Element is null && !(SkipsCaches && shape.LoadedMembers.Length > 0))
        {
            _problems.AddRange(shape.HiddenFields.Select(hidden =>
                $"{name}.{hidden.Name} is not public, so it is not saved: make it a public property, which may have a private "
                + "setter. Only if it is a cache of members that are saved and loaded, put [JsonIgnore] on it"));
        }
    }
}
