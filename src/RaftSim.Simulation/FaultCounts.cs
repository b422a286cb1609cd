using System.Globalization;
using System.Text;

namespace RaftSim.Simulation;

/// <summary>Counts how often each kind of fault occurred.</summary>
public sealed class FaultCounts
{
    private static readonly FaultKind[] _kinds = Enum.GetValues<FaultKind>();
    private static readonly string[] _names = [.. _kinds.Select(kind => ToKebabCase(kind.ToString()))];

    private readonly long[] _counts = new long[NumberLimit];

    /// <summary>One more than the highest number of a kind. The number of a removed kind stays unused.</summary>
    internal static int NumberLimit => (int)_kinds[^1] + 1;

    /// <summary>All kinds of faults, in the order of their numbers.</summary>
    public static ReadOnlySpan<FaultKind> Kinds => _kinds;

    /// <summary>How often a kind occurred.</summary>
    public long this[FaultKind kind] => _counts[(int)kind];

    /// <summary>
    /// Returns the name of a kind on the command line and in summaries. Throws
    /// <see cref="ArgumentOutOfRangeException"/> for an unknown kind.
    /// </summary>
    public static string NameOf(FaultKind kind) => Array.IndexOf(_kinds, kind) is >= 0 and int index
        ? _names[index]
        : throw new ArgumentOutOfRangeException(nameof(kind), kind, "unknown kind of fault");

    /// <summary>Finds the kind with a name; returns false if there is no such kind.</summary>
    internal static bool TryFind(string name, out FaultKind found)
    {
        int index = Array.IndexOf(_names, name);
        found = _kinds[Math.Max(index, 0)];
        return index >= 0;
    }

    /// <summary>Adds the counts of another instance.</summary>
    public void Add(FaultCounts other)
    {
        ArgumentNullException.ThrowIfNull(other);
        for (int i = 0; i < _counts.Length; i++)
        {
            _counts[i] += other._counts[i];
        }
    }

    /// <summary>
    /// Returns the kinds that occurred, with their counts. Requested kinds (<paramref name="asked"/>) that did not occur have a
    /// count of 0.
    /// </summary>
    public string Describe(IReadOnlyList<FaultKind> asked)
    {
        ArgumentNullException.ThrowIfNull(asked);
        StringBuilder text = new();
        foreach (FaultKind kind in Kinds)
        {
            if (this[kind] > 0 || asked.Contains(kind))
            {
                text.Append(text.Length > 0 ? " " : "").Append(NameOf(kind)).Append(' ')
                    .Append(this[kind].ToString(CultureInfo.InvariantCulture));
            }
        }

        return text.Length == 0 ? "none" : text.ToString();
    }

    internal void Increment(FaultKind kind) => _counts[(int)kind]++;

    internal void Add(FaultKind kind, long count) => _counts[(int)kind] += count;

    // Converts a name: PowerLoss becomes power-loss.
    internal static string ToKebabCase(string name)
    {
        StringBuilder text = new();
        foreach (char letter in name)
        {
            text.Append(char.IsUpper(letter) && text.Length > 0 ? "-" : "").Append(char.ToLowerInvariant(letter));
        }

        return text.ToString();
    }
}
