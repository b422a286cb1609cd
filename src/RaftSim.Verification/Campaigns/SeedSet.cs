using System.Globalization;

namespace RaftSim.Verification.Campaigns;

/// <summary>A set of seeds. It stores ranges, so a million consecutive seeds take one entry.</summary>
internal sealed class SeedSet
{
    // In ascending order. Adjacent ranges are merged.
    private readonly List<(ulong First, ulong Last)> _ranges = [];

    /// <summary>The ranges in ascending order, both ends included.</summary>
    public IReadOnlyList<(ulong First, ulong Last)> Ranges => _ranges;

    /// <summary>The number of seeds.</summary>
    public UInt128 Count => _ranges.Aggregate(UInt128.Zero, (sum, range) => sum + (range.Last - range.First) + 1);

    /// <summary>Whether the set contains a seed of a range, both ends included.</summary>
    public bool Overlaps(ulong first, ulong last) => _ranges.Exists(range => range.Last >= first && range.First <= last);

    /// <summary>
    /// Adds a range, both ends included. Returns false and adds nothing if the set already contains one of the seeds.
    /// Throws <see cref="ArgumentException"/> if the end is before the start.
    /// </summary>
    public bool TryAdd(ulong first, ulong last)
    {
        if (last < first)
        {
            throw new ArgumentException($"{first}..{last} ends before it begins", nameof(last));
        }

        if (Overlaps(first, last))
        {
            return false;
        }

        int at = _ranges.FindIndex(range => range.First > first);
        if (at < 0)
        {
            at = _ranges.Count;
        }

        bool mergesNext = at < _ranges.Count && _ranges[at].First - 1 == last;
        bool mergesPrevious = at > 0 && _ranges[at - 1].Last + 1 == first;
        (ulong First, ulong Last) merged =
            (mergesPrevious ? _ranges[at - 1].First : first, mergesNext ? _ranges[at].Last : last);
        if (mergesNext)
        {
            _ranges.RemoveAt(at);
        }

        if (mergesPrevious)
        {
            _ranges[at - 1] = merged;
        }
        else
        {
            _ranges.Insert(at, merged);
        }

        return true;
    }

    /// <summary>Returns the seeds that are not in another set.</summary>
    internal SeedSet Without(SeedSet other)
    {
        SeedSet remaining = new();
        foreach ((ulong first, ulong last) in _ranges)
        {
            // UInt128, because the successor of the largest seed overflows ulong.
            UInt128 next = first;
            foreach ((ulong from, ulong to) in other._ranges.Where(range => range.Last >= first && range.First <= last))
            {
                if (from > next)
                {
                    remaining.TryAdd((ulong)next, from - 1);
                }

                next = (UInt128)to + 1;
            }

            if (next <= last)
            {
                remaining.TryAdd((ulong)next, last);
            }
        }

        return remaining;
    }

    /// <summary>Returns the ranges in command-line syntax, such as <c>1..250, 501..750</c>.</summary>
    public override string ToString() => string.Join(", ", _ranges.Select(Describe));

    internal static string Describe((ulong First, ulong Last) range) =>
        string.Create(CultureInfo.InvariantCulture, $"{range.First}..{range.Last}");

    internal static bool TryParse(string? text, out (ulong First, ulong Last) range)
    {
        string[] ends = (text ?? "").Split("..");
        range = default;
        return ends.Length == 2
            && ulong.TryParse(ends[0], NumberStyles.None, CultureInfo.InvariantCulture, out range.First)
            && ulong.TryParse(ends[1], NumberStyles.None, CultureInfo.InvariantCulture, out range.Last)
            && range.First <= range.Last;
    }
}
