using System.Buffers;
using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Security.Cryptography;

namespace RaftSim.Variables;

/// <summary>All variables at one moment. It is immutable, so snapshots and lists read it while commands continue.</summary>
/// <param name="Entries">The variables, in the order of their paths.</param>
/// <param name="Locked">Those with a lock, in the order in which the locks end.</param>
/// <param name="Index">The index of the last change that clients can see; 0 before the first.</param>
/// <param name="Checksum">The sum of the variables' hashes, which a change updates without reading the others.</param>
internal sealed record VariableTable(
    ImmutableList<VariableTable.Entry> Entries, ImmutableSortedSet<Variable> Locked, ulong Index, ulong Checksum)
{
    private static readonly Comparer<Entry> _byPath = Comparer<Entry>.Create(static (a, b) => ByPath(a.Variable, b.Variable));

    /// <summary>The state before the first command.</summary>
    public static VariableTable Empty { get; } = new(
        [],
        ImmutableSortedSet.Create<Variable>(Comparer<Variable>.Create(ByEndOfLock)),
        Index: 0,
        Checksum: 0);

    /// <summary>Returns the variable with this path, if there is one.</summary>
    public Variable? Find(string path)
    {
        int pos = Search(path);
        return pos >= 0 ? Entries[pos].Variable : null;
    }

    /// <summary>Returns the variables whose paths start with a prefix, from a path on, unless the rules hide them.</summary>
    /// <param name="prefix">The path prefix.</param>
    /// <param name="from">The lowest path.</param>
    /// <param name="rules">Which paths are visible; <see langword="null"/> for all.</param>
    /// <param name="onHidden">Is called for each hidden variable that the scan looks at. It may throw to end the scan.</param>
    public IEnumerable<Variable> List(string prefix, string from, ListRule[]? rules = null, Action? onHidden = null)
    {
        ListFilter? filter = rules is null ? null : new(rules);
        int pos = LowerBound(string.CompareOrdinal(from, prefix) > 0 ? from : prefix);
        while (VariableAt(pos, prefix) is { } variable)
        {
            pos++;
            if (filter is null || filter.IsVisible(variable.Path, out string? hiddenPrefix))
            {
                yield return variable;
                continue;
            }

            onHidden?.Invoke();
            if (hiddenPrefix is not null && VariableAt(pos, hiddenPrefix) is not null)
            {
                pos = LowerBound(hiddenPrefix + char.MaxValue);
            }
        }
    }

    /// <summary>Returns the variables of a query from its lowest path on, and stops once its client has left.</summary>
    /// <param name="query">The query.</param>
    /// <param name="result">The query's result, which throws when it is asked for memory after the client has left.</param>
    public IEnumerable<Variable> List(ListVariables query, IBufferWriter<byte> result) =>
        List(query.Prefix, query.From, query.Rules, onHidden: () => result.GetMemory());

    /// <summary>Returns a copy in which the variable at a path is set, or removed if the new one is null.</summary>
    public VariableTable With(string path, Variable? next)
    {
        int pos = Search(path);
        Entry? old = pos < 0 ? null : Entries[pos];
        ulong hash = next is null ? 0 : HashOf(next);
        ImmutableSortedSet<Variable> locked = old?.Variable is { Lock: not null } held ? Locked.Remove(held) : Locked;
        return this with
        {
            Entries = (old, next) switch
            {
                (null, null) => Entries,
                (null, _) => Entries.Insert(~pos, new(next, hash)),
                (_, null) => Entries.RemoveAt(pos),
                _ => Entries.SetItem(pos, new(next, hash)),
            },
            Locked = next?.Lock is null ? locked : locked.Add(next),
            Checksum = unchecked(Checksum - (old?.Hash ?? 0) + hash),
        };
    }

    private Variable? VariableAt(int pos, string prefix) =>
        pos < Entries.Count && Entries[pos].Variable is var variable && variable.Path.StartsWith(prefix, StringComparison.Ordinal)
            ? variable
            : null;

    private int Search(string path) => Entries.BinarySearch(new(Variable.ForPath(path), Hash: 0), _byPath);

    private int LowerBound(string path)
    {
        int pos = Search(path);
        return pos < 0 ? ~pos : pos;
    }

    private static int ByPath(Variable a, Variable b) => string.CompareOrdinal(a.Path, b.Path);

    private static int ByEndOfLock(Variable a, Variable b)
    {
        int order = a.Lock!.EndsAt().CompareTo(b.Lock!.EndsAt());
        return order != 0 ? order : ByPath(a, b);
    }

    private static ulong HashOf(Variable variable) =>
        BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData(VariableJson.ToBytes(variable)));

    /// <summary>A variable with its hash, which its replacement takes out of the checksum.</summary>
    internal readonly record struct Entry(Variable Variable, ulong Hash);
}
