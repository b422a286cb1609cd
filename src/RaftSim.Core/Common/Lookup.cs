#pragma warning disable RS0030 // Never enumerated unsorted: hash order cannot affect behaviour.
namespace RaftSim;

/// <summary>A dictionary that never exposes hash order, to keep its users deterministic.</summary>
/// <typeparam name="TKey">The type of the keys.</typeparam>
/// <typeparam name="TValue">The type of the values.</typeparam>
internal sealed class Lookup<TKey, TValue>(IEqualityComparer<TKey>? comparer = null)
    where TKey : notnull
{
    private readonly Dictionary<TKey, TValue> _values = new(comparer);

    /// <summary>The number of keys.</summary>
    public int Count => _values.Count;

    /// <summary>Gets or sets the value of a key. Reading requires the key to exist.</summary>
    public TValue this[TKey key]
    {
        get => _values[key];
        set => _values[key] = value;
    }

    /// <summary>Adds a value under a new key; returns false if the key exists.</summary>
    public bool Add(TKey key, TValue value) => _values.TryAdd(key, value);

    /// <summary>Finds the value of a key; returns false if the key does not exist.</summary>
    public bool TryFind(TKey key, out TValue value) => _values.TryGetValue(key, out value!);

    /// <summary>Whether the key exists.</summary>
    public bool Contains(TKey key) => _values.ContainsKey(key);

    /// <summary>Removes a key; returns false if it does not exist.</summary>
    public bool Remove(TKey key) => _values.Remove(key);

    /// <summary>Removes a key and returns its value; returns false if the key does not exist.</summary>
    public bool TryTake(TKey key, out TValue value) => _values.Remove(key, out value!);

    /// <summary>Removes all keys, and returns their values in the order of the keys, which must be comparable.</summary>
    public TValue[] TakeAll()
    {
        TValue[] values = [.. _values.OrderBy(static pair => pair.Key).Select(static pair => pair.Value)];
        _values.Clear();
        return values;
    }

    /// <summary>Removes all keys.</summary>
    public void Clear() => _values.Clear();
}
