using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>
/// Classifies the members of a type by comparing its JSON contract with its declaration. Properties are computed on first use;
/// if two threads compute one, either result will do.
/// </summary>
[UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "A member without metadata is only left unchecked.")]
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "A member without metadata is only left unchecked.")]
internal sealed class TypeShape(JsonTypeInfo info, TypeShapes shapes)
{
    private const BindingFlags Declared = BindingFlags.Instance | BindingFlags.DeclaredOnly;

    private readonly ConditionalWeakTable<MemberShape, MemberDefaults> _defaults = [];
    private readonly ConditionalWeakTable<MemberShape, TypeShape?> _convertedShapes = [];
    private bool? _isSet;
    private bool? _isReadOnlyInterface;
    private bool? _hasMutableMembers;

    public JsonTypeInfo Info => info;

    public string Name => TypeFacts.NameOf(info.Type);

    /// <summary>The written members, and the public ones with storage. Ignored members are left out.</summary>
    public MemberShape[] Members => field ??= [.. WrittenMembers(), .. UnwrittenMembers()];

    public MemberShape[] LoadedMembers => field ??= Array.FindAll(Members, static member => member.IsLoaded);

    /// <summary>The non-public fields that belong to no member and are not ignored. Native AOT hides them.</summary>
    public MemberShape[] HiddenFields => field ??= FindHiddenFields();

    /// <summary>The properties that <see cref="InitOnlyMembers"/> applies to, and the required ones.</summary>
    public JsonPropertyInfo[] InitOnlyProperties =>
        field ??= [.. info.Properties.Where(property => InitOnlyMembers.Includes(property, info))];

    /// <summary>Whether reading needs the values of some members to construct it.</summary>
    public bool HasArguments => info.CreateObject is null || InitOnlyProperties.Length > 0;

    public bool IsSet => _isSet ??= TypeFacts.WithSupertypes(info.Type).Any(static type => TypeFacts.Is(type, typeof(ISet<>))
        || TypeFacts.Is(type, typeof(IReadOnlySet<>)) || TypeFacts.Is(type, typeof(IImmutableSet<>)));

    /// <summary>Whether it is an interface without methods that change a collection.</summary>
    public bool IsReadOnlyInterface => _isReadOnlyInterface ??= info.Type.IsInterface
        && !TypeFacts.WithSupertypes(info.Type).Any(static type => TypeFacts.Is(type, typeof(ICollection<>)));

    /// <summary>Whether a member can be assigned, or is a get-only object or collection that is changed in place.</summary>
    public bool HasMutableMembers =>
        _hasMutableMembers ??= Members.Any(static member => member.IsAssignable || member.Role == MemberRole.Populated);

    public bool HasExtensionData => info.Properties.Any(static property => property.IsExtensionData);

    /// <summary>Whether it is <see cref="object"/>, without a converter of the user.</summary>
    public bool IsReadAsJsonElement { get; } = info.Type == typeof(object) && TypeFacts.IsFramework(info.Converter.GetType());

    /// <summary>Whether a converter of the user writes it.</summary>
    public bool HasCustomConverter => !TypeFacts.IsFramework(info.Converter.GetType());

    /// <summary>Whether it holds any JSON as it is.</summary>
    public bool IsFreeJson => IsReadAsJsonElement || info.Type == typeof(JsonElement) || info.Type == typeof(JsonDocument)
        || info.Type.IsAssignableTo(typeof(JsonNode));

    /// <summary>A new instance, which shows what the initializers assign; <see langword="null"/> if there is none.</summary>
    public object? Prototype => field ??= Construct();

    /// <summary>The shape of a collection's items, or of a dictionary's values.</summary>
    public TypeShape? Element => field ??= shapes.Find(info.ElementType);

    /// <summary>The shape of a dictionary's keys.</summary>
    public TypeShape? Key => shapes.Find(info.KeyType);

    /// <summary>How the names in JSON are compared with those of members.</summary>
    public StringComparison NameComparison =>
        info.Options.PropertyNameCaseInsensitive ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal;

    public IEnumerable<TypeShape> DerivedTypes =>
        (info.PolymorphismOptions?.DerivedTypes ?? []).Select(derived => shapes.Find(derived.DerivedType)).OfType<TypeShape>();

    /// <summary>The derived types that JSON can name, by their discriminators.</summary>
    public IEnumerable<(string Name, TypeShape Shape)> Kinds =>
        from kind in info.PolymorphismOptions?.DerivedTypes ?? []
        let derived = shapes.Find(kind.DerivedType)
        where kind.TypeDiscriminator is not null && derived is not null
        select (kind.TypeDiscriminator!.ToString()!, derived);

    /// <summary>Its type if that is an enum, also a nullable one; otherwise <see langword="null"/>.</summary>
    public Type? EnumType { get; } = (Nullable.GetUnderlyingType(info.Type) ?? info.Type) is { IsEnum: true } type ? type : null;

    /// <inheritdoc cref="StateLayout.RecursiveMembersOf"/>
    public string RecursiveMembers => field ??= StateLayout.RecursiveMembersOf(this);

    /// <summary>What is stored with a state or with commands of this type.</summary>
    public TypeDescription Description => field ??= new(this, excluded: []);

    /// <summary>Whether it is a .NET type, such as BigInteger, whose properties only describe its content.</summary>
    /// <remarks>A struct with setters, such as Point, has its content in them.</remarks>
    public bool IsOpaque { get; } = info.Kind == JsonTypeInfoKind.Object && !info.Type.IsAbstract
        && TypeFacts.IsFramework(info.Type) && !TypeFacts.HoldsNoData(info.Type) && !TypeFacts.IsTuple(info.Type)
        && info.Type.GetFields(Declared | BindingFlags.Public).Length == 0
        && !(info.Type.IsValueType && info.Properties.Any(static property => property.Set is not null));

    private IEnumerable<Type> DeclaringTypes => info.Kind == JsonTypeInfoKind.None ? [] : TypeFacts.WithBaseTypes(info.Type);

    /// <summary>Returns the member for a property of any contract of this type.</summary>
    public MemberShape? MemberOf(JsonPropertyInfo property) =>
        Array.Find(Members, member => string.Equals(member.Json?.Name, property.Name, StringComparison.Ordinal));

    /// <summary>Returns the written member that a property in JSON belongs to.</summary>
    public MemberShape? MemberOf(JsonProperty property)
    {
        foreach (MemberShape member in Members)
        {
            if (member.Json is not null && property.NameEquals(member.JsonName))
            {
                return member;
            }
        }

        return info.Options.PropertyNameCaseInsensitive ? FindIgnoringCase(property.Name) : null;
    }

    /// <summary>Whether some JSON is an object that lacks a member.</summary>
    public bool IsMissing(MemberShape member, JsonElement json) => json.ValueKind == JsonValueKind.Object
        && !json.EnumerateObject().Any(property => ReferenceEquals(MemberOf(property), member));

    /// <summary>Whether a property in JSON is expected, if only by an ignored or set-only member, or as extension data.</summary>
    public bool Accepts(string name) => Declares(name) || HasExtensionData;

    /// <summary>Whether a member has this name in JSON, if only an ignored or set-only one.</summary>
    public bool Declares(string name) => info.Properties.Any(property => string.Equals(property.Name, name, NameComparison));

    /// <summary>Whether a property in JSON is the serializer's own.</summary>
    public bool IsMetadata(JsonProperty property) => property.NameEquals("$id"u8)
        || (info.PolymorphismOptions is { } kinds && property.NameEquals(kinds.TypeDiscriminatorPropertyName));

    /// <summary>Whether the user has told System.Text.Json to populate a written member.</summary>
    public bool IsPopulatedBySerializer(MemberShape member)
    {
        JsonObjectCreationHandling handling = member.Json!.ObjectCreationHandling
            ?? info.PreferredPropertyObjectCreationHandling ?? info.Options.PreferredObjectCreationHandling;
        return handling == JsonObjectCreationHandling.Populate;
    }

    /// <summary>Whether reading skips a written member, as it does a computed one.</summary>
    /// <remarks>
    /// The serializer also reads members that have no role here: those of .NET's own types, and those that it populates.
    /// </remarks>
    public bool IsSkipped(MemberShape member) => !member.IsLoaded && !IsOpaque && !IsPopulatedBySerializer(member);

    public TypeShape? ShapeOf(MemberShape member) => shapes.Find(member.Type);

    /// <summary>Like <see cref="ShapeOf"/>, but with the member's own converter, such as that for enum names.</summary>
    public TypeShape? ConvertedShapeOf(MemberShape member) =>
        member.HasConverter ? _convertedShapes.GetOrAdd(member, CreateConvertedShape) : ShapeOf(member);

    public MemberDefaults DefaultsOf(MemberShape member) => _defaults.GetOrAdd(member, MemberDefaults.Of, this);

    /// <summary>Returns the shape as which a value of this declared type is written.</summary>
    public TypeShape DerivedTypeOf(object value) =>
        info.PolymorphismOptions is null ? this : shapes.Find(value.GetType()) ?? this;

    /// <summary>Returns the shape as which an object of this declared type is read.</summary>
    public TypeShape DerivedTypeOf(JsonElement json) =>
        info.PolymorphismOptions is { } kinds && json.TryGetProperty(kinds.TypeDiscriminatorPropertyName, out JsonElement kind)
            ? FindKind(kind.ToString())
            : this;

    /// <summary>Returns the derived type that has a discriminator, or this type if none has it.</summary>
    public TypeShape FindKind(string discriminator)
    {
        JsonDerivedType derived = info.PolymorphismOptions!.DerivedTypes
            .FirstOrDefault(one => string.Equals(one.TypeDiscriminator?.ToString(), discriminator, StringComparison.Ordinal));
        return shapes.Find(derived.DerivedType) ?? this;
    }

    /// <summary>Returns a new instance, with default arguments; <see langword="null"/> if the constructor rejects them.</summary>
    public object? Construct()
    {
        try
        {
            if (info.CreateObject is { } create)
            {
                return create();
            }

            ConstructorInfo? constructor = info.ConstructorAttributeProvider as ConstructorInfo;
            return constructor?.Invoke(new object?[constructor.GetParameters().Length]);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return null;
        }
    }

    /// <summary>Returns this shape and all that are read with it, through the given members.</summary>
    public List<TypeShape> Reachable(Func<MemberShape, bool> follows)
    {
        List<TypeShape> found = [this];
        for (int i = 0; i < found.Count; i++)
        {
            TypeShape shape = found[i];
            IEnumerable<MemberShape> members = shape.Members.Where(member => follows(member) && !member.HasConverter);
            TypeShape?[] next = [shape.Element, .. shape.DerivedTypes, .. members.Select(member => shapes.Find(member.Type))];
            found.AddRange([.. next.OfType<TypeShape>().Except(found)]);
        }

        return found;
    }

    private static bool IsIgnored(MemberInfo member) => member.GetCustomAttribute<JsonIgnoreAttribute>()?.Condition
        is JsonIgnoreCondition.Always or JsonIgnoreCondition.WhenReading or JsonIgnoreCondition.WhenWriting;

    private static bool MayHoldData(MemberShape member) =>
        (member.HasSetter && member.Type == typeof(object)) || !TypeFacts.HoldsNoData(member.Type);

    // The first converter for a type wins. It must not stay in the options, or one that delegates would call itself.
    private TypeShape? CreateConvertedShape(MemberShape member)
    {
        JsonSerializerOptions options = new(info.Options);
        options.Converters.Insert(0, member.Json!.CustomConverter!);
        JsonTypeInfo? converted = options.TypeInfoResolver!.GetTypeInfo(member.Type, options);
        options.Converters.RemoveAt(0);
        options.MakeReadOnly();
        return converted is null ? null : new(converted, shapes);
    }

    private MemberShape? FindIgnoringCase(string name) =>
        Array.Find(Members, member => string.Equals(member.Json?.Name, name, StringComparison.OrdinalIgnoreCase));

    private IEnumerable<MemberShape> WrittenMembers()
    {
        foreach (JsonPropertyInfo property in info.Properties)
        {
            bool isWritten = property.Get is not null && (!property.IsExtensionData || property.Set is null);
            if (isWritten && property.AttributeProvider is MemberInfo declaration && !IsIgnored(declaration))
            {
                MemberShape member = new(declaration, property, MemberRole.Computed)
                {
                    IsInitOnly = InitOnlyProperties.Contains(property), IgnoreCondition = IgnoreConditionOf(declaration),
                };
                yield return member with { Role = RoleOf(member, property) };
            }
        }
    }

    private JsonIgnoreCondition IgnoreConditionOf(MemberInfo member) =>
        (member.GetCustomAttribute<JsonIgnoreAttribute>() ?? info.Type.GetCustomAttribute<JsonIgnoreAttribute>(inherit: false))
            ?.Condition ?? info.Options.DefaultIgnoreCondition;

    private IEnumerable<MemberShape> UnwrittenMembers()
    {
        List<string?> known = [.. info.Properties.Where(property => property.Get is not null || property.Set is null)
            .Select(property => (property.AttributeProvider as MemberInfo)?.Name)];
        foreach (Type type in DeclaringTypes)
        {
            MemberInfo[] properties = TypeFacts.IsFramework(type) ? [] : type.GetProperties(Declared | BindingFlags.Public);
            foreach (MemberInfo declaration in properties.Concat(type.GetFields(Declared | BindingFlags.Public)))
            {
                MemberShape member = new(declaration, null, MemberRole.Unwritten);
                if (member.HasStorage && !known.Contains(member.Name) && !IsIgnored(declaration) && MayHoldData(member))
                {
                    yield return member;
                }
            }
        }
    }

    private MemberRole RoleOf(MemberShape member, JsonPropertyInfo property)
    {
        if (IsOpaque)
        {
            return MemberRole.Computed;
        }

        if (property.Set is not null || property.AssociatedParameter is not null)
        {
            return MemberRole.Settable;
        }

        if (member.HasSetter)
        {
            return MemberRole.NonPublicSetter;
        }

        if (!property.IsExtensionData && CanPopulate(member))
        {
            return MemberRole.Populated;
        }

        return member.HasStorage ? MemberRole.GetOnly : MemberRole.Computed;
    }

    private bool CanPopulate(MemberShape member)
    {
        JsonTypeInfoKind kind = shapes.Find(member.Type)?.Info.Kind ?? JsonTypeInfoKind.None;
        if (member.Type.IsValueType || member.HasConverter || (kind == JsonTypeInfoKind.None && !member.Type.IsSZArray))
        {
            return false;
        }

        if (member.GetInitialValue(Prototype) is not { } initial)
        {
            // Only a constructor's arguments could give it a value.
            return member.HasStorage && HasArguments;
        }

        bool isSharedConstant = ReferenceEquals(initial, member.GetInitialValue(Construct()));
        if (isSharedConstant)
        {
            return false;
        }

        if (member.HasStorage)
        {
            return kind == JsonTypeInfoKind.Object || CollectionItems.IsMutable(initial);
        }

        // A getter such as "Items => _items" returns the same collection each time, unlike one that computes it.
        return CollectionItems.IsMutable(initial) && CollectionItems.IsEmpty(initial)
            && ReferenceEquals(initial, member.GetInitialValue(Prototype)) && !IsHeldByProperty(initial);
    }

    // An alias such as "Current => IsFlipped ? Back : Front" may return another member while its object is read.
    private bool IsHeldByProperty(object initial) => info.Properties
        .Where(property => property is { Get: not null, AttributeProvider: MemberInfo })
        .Select(property => new MemberShape((MemberInfo)property.AttributeProvider!, property, MemberRole.Computed))
        .Any(other => (other.HasStorage || other.HasSetter) && ReferenceEquals(initial, other.GetInitialValue(Prototype)));

    private MemberShape[] FindHiddenFields()
    {
        Type[] types = [.. DeclaringTypes.Where(type => !TypeFacts.IsFramework(type))];
        PropertyInfo[] properties =
            [.. types.SelectMany(type => type.GetProperties(Declared | BindingFlags.Public | BindingFlags.NonPublic))];
        IEnumerable<string> extensions = properties.Where(property => property.IsDefined(typeof(JsonExtensionDataAttribute)))
            .Select(property => property.Name);
        IEnumerable<string> memberNames = Members.Where(MayFillField).Select(member => member.Name);
        SortedSet<string> owners = new(memberNames.Concat(extensions), StringComparer.OrdinalIgnoreCase);
        return [.. types.SelectMany(type => type.GetFields(Declared | BindingFlags.NonPublic))
            .Where(stored => !IsIgnored(stored) && !TypeFacts.HoldsNoData(stored.FieldType))
            .Select(stored => new MemberShape(stored, null, MemberRole.Unwritten))
            .Where(hidden => !BelongsToMember(hidden.Name))];

        // The setter of an auto-property fills no other field, even if that has the same name.
        static bool MayFillField(MemberShape member) => member.IsLoaded && (!member.HasPlainAccessors
            || member.Role == MemberRole.Populated || member.Json!.AssociatedParameter is { IsMemberInitializer: false });

        // An ignored property may be the only view of a field, so it stands only for the field that the compiler has made.
        bool BelongsToMember(string name) => owners.Contains(name) || owners.Contains(name.Split('_')[^1])
            || properties.Any(one => IsIgnored(one) && string.Equals(one.Name, name, StringComparison.Ordinal))
            || Members.Any(one => one.HasStorage && string.Equals(one.Name, name, StringComparison.Ordinal));
    }
}
