namespace RaftSim.Simulation;

/// <summary>A set of <see cref="SimState"/>: the states that one world, or many, have reached.</summary>
/// <param name="Bits">One bit for each of the first 128 states, by its number.</param>
/// <param name="More">The same for the other states.</param>
internal readonly record struct StatesReached(UInt128 Bits, UInt128 More = default)
{
    private const int BitsMax = 128;

    private static readonly SimState[] _all = Enum.GetValues<SimState>();
    private static readonly string[] _names = [.. _all.Select(state => FaultCounts.ToKebabCase(state.ToString()))];

    /// <summary>All states, in the order of the catalogue.</summary>
    public static ReadOnlySpan<SimState> All => _all;

    /// <summary>The number of states in the set.</summary>
    public int Count => (int)(UInt128.PopCount(Bits) + UInt128.PopCount(More));

    /// <summary>The states of the catalogue that are not in the set.</summary>
    public IReadOnlyList<SimState> Missing
    {
        get
        {
            StatesReached reached = this;
            return [.. _all.Where(state => !reached.Contains(state))];
        }
    }

    /// <summary>
    /// Returns the name of a state on the command line. Throws <see cref="ArgumentOutOfRangeException"/> for an unknown
    /// state.
    /// </summary>
    public static string NameOf(SimState state) => (int)state < _names.Length
        ? _names[(int)state]
        : throw new ArgumentOutOfRangeException(nameof(state), state, "unknown state");

    /// <summary>Finds the state with a name; returns false if there is no such state.</summary>
    internal static bool TryFind(string name, out SimState found)
    {
        int index = Array.IndexOf(_names, name);
        found = (SimState)Math.Max(index, 0);
        return index >= 0;
    }

    /// <summary>Returns whether a state is in the set.</summary>
    public bool Contains(SimState state) => With(state) == this;

    /// <summary>Returns the set with one more state.</summary>
    public StatesReached With(SimState state) => (int)state < BitsMax
        ? this with { Bits = Bits | (UInt128.One << (int)state) }
        : this with { More = More | (UInt128.One << ((int)state - BitsMax)) };

    /// <summary>Returns the states that are in at least one of two sets.</summary>
    public StatesReached Union(StatesReached other) => new(Bits | other.Bits, More | other.More);

    /// <summary>Returns the number of states reached and of all states, in human-readable form.</summary>
    public override string ToString() => $"{Count} of {_all.Length} states";
}
