using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>
/// Finds the members that do not survive serialization, each with its remedy. Every field and auto-property must be saved and
/// loaded, or be marked [JsonIgnore]. A computed property has no data of its own, so it is allowed.
/// </summary>
[UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "A type without metadata is only left unreported.")]
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "A constructor without metadata is only left unreported.")]
internal sealed class TypeProblems(TypeShapes shapes)
{
    private const string NotLoaded = "is saved but not loaded: give it a setter, which may be private, or a parameter in a "
        + "[JsonConstructor]. If it is a constant, write it with =>";

    private const string NotPublic = "is not public, so it is not saved: replace it by a public auto-property, which may have a "
        + "private setter. If a property already shows its value, use that name, because snapshots have it. Give it [JsonIgnore] "
        + "only if it is a constant, is rebuilt from saved members, or is empty between commands";

    private readonly List<TypeShape> _visited = [];
    private readonly List<string> _problems = [];

    // How many problems are in a type of another assembly, and follow a line that says so.
    private int _foreignProblems;

    public IReadOnlyList<string> Find(Type type)
    {
        try
        {
            // Clients choose the type as which they read a result that is declared as object.
            if (type != typeof(object))
            {
                Visit(shapes.Find(type), TypeFacts.NameOf(type), shapes.Assembly);
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            _problems.Add($"{TypeFacts.NameOf(type)} cannot be checked: {e.Message}");
        }

        return _problems;
    }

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

        // JSON does not name the case, so another version may read it as another one. No check looks into the cases.
        if (shape.Info.Kind == JsonTypeInfoKind.Union)
        {
            return "is a union, whose case is not saved: use a base record with a [JsonDerivedType] for each case, or add a "
                + "JsonConverter";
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
        return LoadableTypesOf(info.Type.Assembly)
            .Where(type => type != info.Type && !type.IsAbstract && !type.IsGenericType && type.IsAssignableTo(info.Type))
            .Except(declared).FirstOrDefault();
    }

    // An unrelated type may need an assembly that is not deployed.
    private static IEnumerable<Type> LoadableTypesOf(Assembly assembly)
    {
        try
        {
            return assembly.GetTypes();
        }
        catch (ReflectionTypeLoadException e)
        {
            return e.Types.OfType<Type>();
        }
    }

    private static string? ProblemOf(TypeShape owner, MemberShape member) => member.Role switch
    {
        MemberRole.Unwritten when owner.Element is not null =>
            "is not saved, because only a collection's items are: move it out of the collection's class",
        MemberRole.Unwritten when member.Member is FieldInfo =>
            "is not saved: make it a property, add [JsonInclude], or set IncludeFields in [JsonSourceGenerationOptions]",
        MemberRole.Unwritten => "is not saved: make its getter public",
        _ when member.IgnoreCondition is JsonIgnoreCondition.WhenWriting or JsonIgnoreCondition.WhenReading =>
            "is not both saved and loaded: move [JsonIgnore] from its type to the members that are constants or caches",
        _ when member.IsOmittedAsReadOnly =>
            "is not saved: give it a public setter, or remove IgnoreReadOnlyProperties and IgnoreReadOnlyFields",
        MemberRole.GetOnly when !owner.IsOpaque => NotLoaded,
        MemberRole.Populated when member.GetInitialValue(owner.Prototype) is null
            && (owner.ShapeOf(member) is not { HasArguments: false }
                || (owner.Prototype is not null && IsParameter(owner, member))) => NotLoaded,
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

    private static bool IsParameter(TypeShape owner, MemberShape member) => owner.Info.Type
        .GetConstructors(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
        .SelectMany(constructor => constructor.GetParameters())
        .Any(parameter => HasNameOf(parameter, member));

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

    private static bool LosesDefault(TypeShape owner, MemberShape member)
    {
        JsonPropertyInfo json = member.Json!;
        JsonIgnoreCondition condition = member.IgnoreCondition;
        if (condition == JsonIgnoreCondition.Never)
        {
            return false;
        }

        object? initial = member.GetValueIfMissing(owner.Prototype);
        if (initial is null || json.IsGetNullable)
        {
            return initial is not null;
        }

        return condition == JsonIgnoreCondition.WhenWritingDefault && member.Type.IsValueType && !IsZero(initial);
    }

    private static bool IsZero(object value) => value.Equals(TypeFacts.DefaultOf(value.GetType()));

    private void Visit(TypeShape? shape, string usedBy, Assembly user)
    {
        if (shape is null)
        {
            return;
        }

        string name = TypeFacts.NameOf(shape.Info.Type);
        if (ProblemOf(shape) is { } problem)
        {
            _problems.Add($"{usedBy}: the type {name} {problem}. Only a constant or a cache may get [JsonIgnore] instead");
        }

        if (TypeFacts.IsFramework(shape.Info.Type) || shape.Info.Type.IsArray)
        {
            // The remedy is at the user's member, so each one is named.
            Visit(shape.Element, usedBy, user);
            foreach (MemberShape member in shape.Members.Where(member => member.IsLoaded && TypeFacts.IsTuple(shape.Info.Type)))
            {
                Visit(shapes.Find(member.Type), usedBy, user);
            }
        }
        else if (!_visited.Contains(shape))
        {
            _visited.Add(shape);
            (int first, int foreign) = (_problems.Count, _foreignProblems);
            VisitUserType(shape, name);
            Assembly declaring = shape.Info.Type.Assembly;
            if (declaring != user && _problems.Count - first > _foreignProblems - foreign)
            {
                _problems.Insert(first, $"{usedBy}: the type {name} is from the assembly {declaring.GetName().Name}. If that is "
                    + "a library, add a JsonConverter for the type to Converters in [JsonSourceGenerationOptions], or use "
                    + "another type. If it is your own, correct what follows");
                _foreignProblems = foreign + _problems.Count - first;
            }
        }
    }

    private void VisitUserType(TypeShape shape, string name)
    {
        foreach (TypeShape? inner in shape.DerivedTypes.Append(shape.Element))
        {
            Visit(inner, name, shape.Info.Type.Assembly);
        }

        foreach (MemberShape member in shape.Members)
        {
            if (ProblemOf(shape, member) is { } problem)
            {
                _problems.Add($"{name}.{member.Name} {problem}");
            }

            if (member.IsLoaded && !member.HasConverter)
            {
                Visit(shapes.Find(member.Type), $"{name}.{member.Name}", shape.Info.Type.Assembly);
            }
        }

        // A custom collection keeps its items in such fields.
        if (shape.Element is null)
        {
            _problems.AddRange(shape.HiddenFields.Select(hidden => $"{name}.{hidden.Name} {NotPublic}"));
        }
    }
}
