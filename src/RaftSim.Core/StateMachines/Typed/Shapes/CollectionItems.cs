using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;

namespace RaftSim.Server;

/// <summary>Replaces the items of a collection whose item type is known only at run time.</summary>
internal static class CollectionItems
{
    public static object?[] ToArray(object collection) => [.. ((IEnumerable)collection).Cast<object?>()];

    public static int Count(IEnumerable items) => items is ICollection counted ? counted.Count : items.Cast<object?>().Count();

    public static bool IsEmpty(object collection) => !((IEnumerable)collection).Cast<object?>().Any();

    public static bool IsStack(Type type) => TypeFacts.WithBaseTypes(type)
        .Any(one => TypeFacts.Is(one, typeof(Stack<>)) || TypeFacts.Is(one, typeof(ConcurrentStack<>)));

    public static bool IsMutable(object collection) => collection switch
    {
        IList list => !list.IsReadOnly,
        IDictionary dictionary => !dictionary.IsReadOnly,
        _ => AddMethod(collection) is not null
            && Bind(collection, typeof(ICollection<>).GetMethod("get_IsReadOnly"))?.Invoke(collection, null) is not true,
    };

    /// <summary>Makes a mutable collection enumerate the items of another one. An array keeps its length.</summary>
    public static void Replace(object target, object source)
    {
        object?[] items = ToArray(source);
        if (target is Array array)
        {
            Array.Copy(items, array, Math.Min(items.Length, array.Length));
        }
        else if (target is IDictionary dictionary && source is IDictionary entries)
        {
            dictionary.Clear();
            foreach (DictionaryEntry entry in entries)
            {
                dictionary.Add(entry.Key, entry.Value);
            }
        }
        else if (target is IList list)
        {
            list.Clear();
            Array.ForEach(items, item => list.Add(item));
        }
        else
        {
            if (IsStack(target.GetType()))
            {
                Array.Reverse(items);
            }

            ClearMethod(target)!.Invoke(target, null);
            MethodInfo add = AddMethod(target)!;
            Array.ForEach(items, item => add.Invoke(target, [item]));
        }
    }

    private static MethodInfo? AddMethod(object collection) => Bind(collection, typeof(ICollection<>).GetMethod("Add"))
        ?? Bind(collection, typeof(Queue<>).GetMethod("Enqueue"))
        ?? Bind(collection, typeof(Stack<>).GetMethod("Push"))
        ?? Bind(collection, typeof(ConcurrentQueue<>).GetMethod("Enqueue"))
        ?? Bind(collection, typeof(ConcurrentStack<>).GetMethod("Push"));

    private static MethodInfo? ClearMethod(object collection) => Bind(collection, typeof(ICollection<>).GetMethod("Clear"))
        ?? Bind(collection, typeof(Queue<>).GetMethod("Clear"))
        ?? Bind(collection, typeof(Stack<>).GetMethod("Clear"))
        ?? Bind(collection, typeof(ConcurrentQueue<>).GetMethod("Clear"))
        ?? Bind(collection, typeof(ConcurrentStack<>).GetMethod("Clear"));

    // Native AOT keeps a method of every instantiation if the code names it on the generic type definition.
    private static MethodInfo? Bind(object collection, MethodInfo? definition)
    {
        Type? type = TypeFacts.WithSupertypes(collection.GetType())
            .FirstOrDefault(one => TypeFacts.Is(one, definition!.DeclaringType!));
        return (MethodInfo?)type?.GetMemberWithSameMetadataDefinitionAs(definition!);
    }
}
