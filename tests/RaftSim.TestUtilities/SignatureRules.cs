using System.CodeDom.Compiler;
using System.Collections;
using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Collections.ObjectModel;
using System.Reflection;

namespace RaftSim.TestUtilities;

/// <summary>
/// Coding rules that are checked by reflection. The banned-symbol analyzer finds uses, and these rules find declarations: fields,
/// parameters, return types, and the local variables that a <c>foreach</c> creates.
/// </summary>
internal static class SignatureRules
{
    private const BindingFlags Declared = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Static
        | BindingFlags.Instance | BindingFlags.DeclaredOnly;

    // Nondeterministic types: hash order, randomness, the wall clock, rounding.
    private static readonly Type[] _nondeterministic =
    [
        typeof(Dictionary<,>), typeof(HashSet<>), typeof(Hashtable), typeof(ImmutableDictionary<,>),
        typeof(ImmutableHashSet<>), typeof(FrozenDictionary<,>), typeof(FrozenSet<>), typeof(HashCode), typeof(Random),
        typeof(DateTime), typeof(TimeProvider), typeof(double), typeof(float), typeof(Half),
    ];

    private static readonly string[] _shellNamespaces = ["System.Net", "System.Threading", "System.Diagnostics"];

    // Views and values that are read-only.
    private static readonly Type[] _immutable =
    [
        typeof(IReadOnlyList<>), typeof(IReadOnlyCollection<>), typeof(IReadOnlyDictionary<,>), typeof(ReadOnlyMemory<>),
        typeof(ReadOnlyDictionary<,>), typeof(ReadOnlyCollection<>), typeof(FrozenDictionary<,>), typeof(FrozenSet<>),
        typeof(ImmutableArray<>), typeof(UInt128), typeof(Int128), typeof(Guid),
    ];

    /// <summary>Returns the hand-written types, without those that a compiler or generator has created.</summary>
    public static IEnumerable<Type> HandWritten(Assembly assembly) =>
        WithClosures(assembly).Where(type =>
            !IsGenerated(type) && !IsGenerated(type.DeclaringType) && !type.IsDefined(typeof(GeneratedCodeAttribute)));

    /// <summary>Returns the hand-written types and the closure classes of their lambdas.</summary>
    public static IEnumerable<Type> WithClosures(Assembly assembly) => assembly.GetTypes().Where(type =>
        type.Namespace?.StartsWith("RaftSim", StringComparison.Ordinal) == true && type.Namespace != "RaftSim.Wire.Proto");

    /// <summary>Finds members that hold, accept, return or enumerate a nondeterministic type; sorted.</summary>
    public static IReadOnlyList<string> Nondeterministic(IEnumerable<Type> types, bool mayUseFiles)
    {
        SortedSet<string> found = new(StringComparer.Ordinal);
        foreach (Type type in types)
        {
            foreach ((string member, Type used) in Uses(type))
            {
                foreach (Type part in Parts(used).Where(part => IsNondeterministic(part, mayUseFiles)))
                {
                    found.Add($"{type.FullName}.{member}: {part.Name}");
                }
            }
        }

        return [.. found];
    }

    /// <summary>Finds static fields that can be assigned, or are mutable inside; sorted.</summary>
    public static IReadOnlyList<string> MutableStatics(IEnumerable<Type> types)
    {
        SortedSet<string> found = new(StringComparer.Ordinal);
        foreach (Type type in types.Where(type => !type.ContainsGenericParameters))
        {
            foreach (FieldInfo field in type.GetFields(Declared).Where(field => field is { IsStatic: true, IsLiteral: false }))
            {
                if (!field.IsInitOnly)
                {
                    found.Add($"{type.FullName}.{field.Name} can be assigned");
                }
                else if (!IsImmutable(field, field.GetValue(null)?.GetType() ?? field.FieldType, []))
                {
                    found.Add($"{type.FullName}.{field.Name} can be changed inside");
                }
            }
        }

        return [.. found];
    }

    /// <summary>
    /// Finds public classes that other assemblies can inherit from: neither sealed nor static, nor closed by a
    /// constructor that only their own assembly can call; sorted.
    /// </summary>
    public static IReadOnlyList<string> InheritableClasses(IEnumerable<Type> types) =>
    [
        .. types.Where(type => type is { IsClass: true, IsVisible: true, IsSealed: false }
                && type.GetConstructors(Declared).Any(ctor => ctor.IsPublic || ctor.IsFamily || ctor.IsFamilyOrAssembly)
                && !type.GetConstructors(Declared).Any(ctor => ctor.IsFamilyAndAssembly))
            .Select(type => type.FullName!).Order(StringComparer.Ordinal),
    ];

    private static bool IsGenerated(Type? type) => type?.Name.StartsWith('<') == true;

    private static IEnumerable<(string Member, Type Used)> Uses(Type type)
    {
        foreach (FieldInfo field in type.GetFields(Declared).Where(field => !field.IsLiteral))
        {
            yield return (field.Name, field.FieldType);
        }

        foreach (MethodBase method in type.GetMethods(Declared).Cast<MethodBase>().Concat(type.GetConstructors(Declared)))
        {
            IEnumerable<Type> used = method.GetParameters().Select(parameter => parameter.ParameterType)
                .Concat(method.GetMethodBody()?.LocalVariables.Select(local => local.LocalType) ?? [])
                .Concat(method is MethodInfo returning ? [returning.ReturnType] : []);
            foreach (Type one in used)
            {
                yield return (method.Name, one);
            }
        }
    }

    private static IEnumerable<Type> Parts(Type type)
    {
        if (type.HasElementType)
        {
            return Parts(type.GetElementType()!);
        }

        return type.IsGenericType ? type.GetGenericArguments().SelectMany(Parts).Prepend(type) : [type];
    }

    // The enumerator of a dictionary is declared inside the dictionary.
    private static bool IsNondeterministic(Type type, bool mayUseFiles)
    {
        for (Type? outer = type; outer is not null; outer = outer.DeclaringType)
        {
            if (_nondeterministic.Contains(outer.IsGenericType ? outer.GetGenericTypeDefinition() : outer))
            {
                return true;
            }
        }

        return _shellNamespaces.Any(name => IsWithin(type, name)) || (!mayUseFiles && IsWithin(type, "System.IO"));
    }

    private static bool IsWithin(Type type, string name) => type.Namespace is { } ns
        && (ns == name || ns.StartsWith($"{name}.", StringComparison.Ordinal));

    private static bool IsImmutable(FieldInfo field, Type type, HashSet<Type> seen)
    {
        // A private array counts as a constant lookup table, because only the class that holds it could write to it.
        if (type.IsArray)
        {
            return field.IsPrivate && IsImmutable(field, type.GetElementType()!, seen);
        }

        if (type.IsPrimitive || type.IsEnum || type == typeof(string) || type.IsAssignableTo(typeof(Delegate))
            || type.IsAssignableTo(typeof(Type)) || !seen.Add(type))
        {
            return true;
        }

        Type definition = type.IsGenericType ? type.GetGenericTypeDefinition() : type;
        if (_immutable.Contains(definition) || definition == typeof(Nullable<>))
        {
            return type.GetGenericArguments().All(argument => IsImmutable(field, argument, seen));
        }

        return type.FullName?.StartsWith("RaftSim.", StringComparison.Ordinal) == true
            && type is { IsInterface: false, IsAbstract: false }
            && InstanceFields(type).All(inner => inner.IsInitOnly && IsImmutable(inner, inner.FieldType, seen));
    }

    private static IEnumerable<FieldInfo> InstanceFields(Type type)
    {
        for (Type? level = type; level is not null && level != typeof(object); level = level.BaseType)
        {
            foreach (FieldInfo field in level.GetFields(Declared).Where(field => !field.IsStatic))
            {
                yield return field;
            }
        }
    }
}
