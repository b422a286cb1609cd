using System.Reflection;

namespace RaftSim.Testing;

/// <summary>Finds what a value contains. It reads fields, because a property may throw, or create values without end.</summary>
internal static class NestedValues
{
    private const BindingFlags OwnFields =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    /// <summary>Returns the types of a value and of everything in it, at any depth.</summary>
    public static HashSet<Type> TypesIn(object? root)
    {
        HashSet<Type> types = [];
        HashSet<object> seen = new(ReferenceEqualityComparer.Instance);
        Queue<object?> values = new([root]);
        while (values.TryDequeue(out object? value))
        {
            if (value is not (null or MemberInfo or Delegate) && seen.Add(value))
            {
                types.Add(value.GetType());
                foreach (object? part in PartsOf(value))
                {
                    values.Enqueue(part);
                }
            }
        }

        return types;
    }

    private static IEnumerable<object?> PartsOf(object value) =>
        value is Array items && HasParts(items.GetType().GetElementType()!)
            ? items.Cast<object?>()
            : FieldsOf(value.GetType()).Where(static one => HasParts(one.FieldType)).Select(one => one.GetValue(value));

    private static IEnumerable<FieldInfo> FieldsOf(Type? type) =>
        type is null ? [] : type.GetFields(OwnFields).Concat(FieldsOf(type.BaseType));

    private static bool HasParts(Type type) => !type.IsPrimitive && !type.IsPointer;
}
