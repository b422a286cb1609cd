using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace RaftSim.Server;

/// <summary>Facts about a type that do not depend on its JSON contract.</summary>
internal static class TypeFacts
{
    public static bool IsFramework(Type type) =>
        type.Namespace is "System" || type.Namespace?.StartsWith("System.", StringComparison.Ordinal) == true;

    public static bool IsTuple(Type type) => type.IsAssignableTo(typeof(ITuple)) || Is(type, typeof(KeyValuePair<,>));

    /// <summary>Whether a field of this type is a lock or a callback.</summary>
    public static bool HoldsNoData(Type type) =>
        type == typeof(object) || type.IsAssignableTo(typeof(Delegate)) || type.Namespace is "System.Threading";

    /// <summary>Whether a type is constructed from a generic type definition.</summary>
    public static bool Is(Type type, Type definition) => type.IsGenericType && type.GetGenericTypeDefinition() == definition;

    /// <summary>Returns the default value of a type: null, or zero for a value type.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2067", Justification = "The serializer creates boxed values of the type.")]
    public static object? DefaultOf(Type type) =>
        type.IsValueType && Nullable.GetUnderlyingType(type) is null ? RuntimeHelpers.GetUninitializedObject(type) : null;

    public static IEnumerable<Type> WithBaseTypes(Type type)
    {
        for (Type? next = type; next is not null; next = next.BaseType)
        {
            yield return next;
        }
    }

    /// <summary>Returns a type, its base types and its interfaces.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "Interfaces that the serializer uses are kept.")]
    public static IEnumerable<Type> WithSupertypes(Type type) => WithBaseTypes(type).Concat(type.GetInterfaces());

    /// <summary>Returns the name of a type with its type arguments, without namespaces.</summary>
    public static string NameOf(Type type) => type.IsGenericType
        ? $"{type.Name.Split('`')[0]}<{string.Join(", ", type.GenericTypeArguments.Select(NameOf))}>"
        : type.Name;

    /// <summary>Names the member that holds a value of a state; <see langword="null"/> stands for the root.</summary>
    public static string NameOfHolder(MemberInfo? member) =>
        member is null ? "the state itself" : $"{NameOf(member.DeclaringType!)}.{member.Name}";
}
