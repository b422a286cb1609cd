using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Security.Cryptography;

namespace RaftSim.Variables;

/// <summary>All variables at one moment. It is immutable, so snapshots and lists read it while commands continue.</summary>
/// <param name="All">The variables, in the order of their paths.</param>
/// <param name="Locked">Those with a lock, in the order in which the locks end.</param>
/// <param name="Index">The index of the last change that clients can see; 0 before the first.</param>
/// <param name="Checksum">The sum of the variables' hashes, which a change updates without reading the others.</param>
internal sealed record VariableTable(
    ImmutableList<Variable> All, ImmutableSortedSet<Variable> Locked, ulong Index, ulong Checksum)
{
    private static readonly Comparer<Variable> _byPath = Comparer<Variable>.Create(ByPath);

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
        return pos >= 0 ? All[pos] : null;
    }

    /// <summary>Returns the variables whose paths start with a prefix, from a path on, unless the rules hide them.</summary>
    public IEnumerable<Variable> List(string prefix, string from, ListRule[]? rules = null)
    {
        ListFilter filter = new(rules);
        int pos = LowerBound(string.CompareOrdinal(from, prefix) > 0 ? from : prefix);
        while (pos < All.Count)
        {
            Variable variable = All[pos];
            pos++;
            if (!variable.Path.StartsWith(prefix, StringComparison.Ordinal))
            {
                yield break;
            }

            if (filter.IsVisible(variable.Path))
            {
                yield return variable;
                continue;
            }

            string? next = filter.NextAfter(variable.Path);
            if (!ReferenceEquals(next, variable.Path))
            {
                pos = next is null ? All.Count : LowerBound(next);
            }
        }
    }

    /// <summary>Returns a copy in which the variable at a path is set, or removed if the new one is null.</summary>
    public VariableTable With(string path, Variable? next)
    {
        int pos = Search(path);
        Variable? old = pos < 0 ? null : All[pos];
        ImmutableSortedSet<Variable> locked = old?.Lock is null ? Locked : Locked.Remove(old);
        return this with
        {
            All = (old, next) switch
            {
                (null, null) => All,
                (null, _) => All.Insert(~pos, next),
                (_, null) => All.RemoveAt(pos),
                _ => All.SetItem(pos, next),
            },
            Locked = next?.Lock is null ? locked : locked.Add(next),
            Checksum = unchecked(Checksum - HashOf(old) + HashOf(next)),
        };
    }

    private int Search(string path) => All.BinarySearch(Variable.ForPath(path), _byPath);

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

    private static ulong HashOf(Variable? variable) => variable is null
        ? 0
        : BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData(VariableJson.Serializer.ToBytes(variable)));
}
