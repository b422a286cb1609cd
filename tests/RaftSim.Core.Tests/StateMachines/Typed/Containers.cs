using System.Collections.Concurrent;
using System.Text.Json.Serialization;
using static RaftSim.TestUtilities.Parcels;

namespace RaftSim.Core.Tests.Server;

/// <summary>The "shapes that work" of docs/reference/TYPED_STATE.md, for items of any type.</summary>
internal static partial class Containers
{
    public interface IContainer<T>
    {
        void Add(T item);

        /// <summary>Returns the items in the order in which they were added.</summary>
        IEnumerable<T> GetItems();
    }

    public sealed class SettableList<T> : IContainer<T>
    {
        public List<T> Items { get; set; } = [];

        public void Add(T item) => Items.Add(item);

        public IEnumerable<T> GetItems() => Items;
    }

    public sealed class GetOnlyList<T> : IContainer<T>
    {
        public List<T> Items { get; } = [];

        public void Add(T item) => Items.Add(item);

        public IEnumerable<T> GetItems() => Items;
    }

    public sealed class GetOnlyDictionary<T> : IContainer<T>
    {
        public Dictionary<int, T> Items { get; } = [];

        public void Add(T item) => Items.Add(Items.Count, item);

        public IEnumerable<T> GetItems() => Items.Values;
    }

    public sealed class GetOnlyArray<T> : IContainer<T>
        where T : IParcel<T>
    {
        public T[] Items { get; } = [T.Create(0), T.Create(0)];

        public void Add(T item) => (Items[0], Items[1]) = (Items[1], item);

        public IEnumerable<T> GetItems() => Items;
    }

    public sealed class GetOnlyObject<T> : IContainer<T>
    {
        public SettableList<T> Inner { get; } = new();

        public void Add(T item) => Inner.Add(item);

        public IEnumerable<T> GetItems() => Inner.Items;
    }

    public sealed class ExposedField<T> : IContainer<T>
    {
        private readonly List<T> _items = [];

        public IReadOnlyList<T> Items => _items;

        public void Add(T item) => _items.Add(item);

        public IEnumerable<T> GetItems() => _items;
    }

    public sealed class PrivateSetter<T> : IContainer<T>
    {
        public T[] Items { get; private set; } = [];

        public void Add(T item) => Items = [.. Items, item];

        public IEnumerable<T> GetItems() => Items;
    }

    public sealed class InternalSetter<T> : IContainer<T>
    {
        public T[] Items { get; internal set; } = [];

        public void Add(T item) => Items = [.. Items, item];

        public IEnumerable<T> GetItems() => Items;
    }

    public sealed class SettableStack<T> : IContainer<T>
    {
        public Stack<T> Items { get; set; } = [];

        public void Add(T item) => Items.Push(item);

        public IEnumerable<T> GetItems() => Items.Reverse();
    }

    public sealed class GetOnlyConcurrentStack<T> : IContainer<T>
    {
        public ConcurrentStack<T> Items { get; } = [];

        public void Add(T item) => Items.Push(item);

        public IEnumerable<T> GetItems() => Items.Reverse();
    }

    public sealed class DictionaryWithComparer<T> : IContainer<T>
    {
        public Dictionary<string, T> Items { get; set; } = new(StringComparer.OrdinalIgnoreCase);

        public void Add(T item) => Items.Add($"key{Items.Count}", item);

        public IEnumerable<T> GetItems() => Items.Keys.Select(key => Items[key.ToUpperInvariant()]);
    }

    public sealed class SetWithComparer<T> : IContainer<T>
    {
        public HashSet<T> Items { get; } = new(EqualityComparer<T>.Create((one, other) => one!.Equals(other), _ => 0));

        public void Add(T item) => Items.Add(item);

        public IEnumerable<T> GetItems() => Items;
    }

    // A constructor parameter makes the serializer read a value both with and without its repairs.
    public sealed record ListBesideParameter<T>(int Id = 0) : IContainer<T>
    {
        public List<T> Items { get; } = [];

        public void Add(T item) => Items.Add(item);

        public IEnumerable<T> GetItems() => Items;
    }

    public sealed record All<T>(
        SettableList<T> SettableList,
        GetOnlyList<T> GetOnlyList,
        GetOnlyDictionary<T> GetOnlyDictionary,
        GetOnlyArray<T> GetOnlyArray,
        GetOnlyObject<T> GetOnlyObject,
        ExposedField<T> ExposedField,
        PrivateSetter<T> PrivateSetter,
        InternalSetter<T> InternalSetter,
        SettableStack<T> SettableStack,
        GetOnlyConcurrentStack<T> GetOnlyConcurrentStack,
        DictionaryWithComparer<T> DictionaryWithComparer,
        SetWithComparer<T> SetWithComparer,
        ListBesideParameter<T> ListBesideParameter)
        where T : IParcel<T>;

    [JsonSerializable(typeof(All<First>)), JsonSerializable(typeof(All<OptionalMembers>))]
    [JsonSerializable(typeof(All<InitializedMember>)), JsonSerializable(typeof(All<RequiredMember>))]
    [JsonSerializable(typeof(All<RemovedMember>)), JsonSerializable(typeof(All<RenamedMember>))]
    [JsonSerializable(typeof(All<KeptJsonName>)), JsonSerializable(typeof(All<OtherType>))]
    [JsonSerializable(typeof(All<WiderType>)), JsonSerializable(typeof(All<AddedValue>))]
    [JsonSerializable(typeof(All<ReorderedValues>)), JsonSerializable(typeof(All<OneKind>))]
    [JsonSerializable(typeof(All<AddedKind>)), JsonSerializable(typeof(All<RenamedKind>))]
    [JsonSerializable(typeof(All<OneCopy>)), JsonSerializable(typeof(All<TwoCopies>))]
    [JsonSerializable(typeof(All<Limited>)), JsonSerializable(typeof(All<Capped>))]
    [JsonSerializable(typeof(All<CappedOnce>)), JsonSerializable(typeof(All<Uncapped>)), JsonSerializable(typeof(All<Zoned>))]
    public sealed partial class ContainerJson : JsonSerializerContext;
}
