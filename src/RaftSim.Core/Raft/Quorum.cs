namespace RaftSim.Raft;

/// <summary>Majority arithmetic. Pure functions. Source: dissertation §3.2, §3.5.</summary>
internal static class Quorum
{
    private const int InsertionSortMax = 16;

    /// <summary>Returns how many of <paramref name="voters"/> form a majority: more than half.</summary>
    public static int Of(int voters) => (voters / 2) + 1;

    /// <summary>
    /// Returns the highest value that a majority has reached or passed. Takes one value for each voter, at least one,
    /// and sorts the span.
    /// </summary>
    /// <typeparam name="T">The type of the values: log indexes or timestamps.</typeparam>
    public static T Reached<T>(Span<T> values)
        where T : struct, IComparable<T>
    {
        Invariant.Require(!values.IsEmpty, "a quorum needs at least one voter");
        if (values.Length <= InsertionSortMax)
        {
            InsertionSort(values);
        }
        else
        {
            values.Sort();
        }

        // In ascending order, the values from this position on form a majority; those from the next position on do not.
        return values[values.Length - Of(values.Length)];
    }

    private static void InsertionSort<T>(Span<T> values)
        where T : struct, IComparable<T>
    {
        for (int i = 1; i < values.Length; i++)
        {
            T value = values[i];
            int j = i;
            for (; j > 0 && values[j - 1].CompareTo(value) > 0; j--)
            {
                values[j] = values[j - 1];
            }

            values[j] = value;
        }
    }
}
