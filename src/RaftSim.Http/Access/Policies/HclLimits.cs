namespace RaftSim.Http.Access.Policies;

/// <summary>
/// Bounds the memory for parsing one document, in which a value can need 50 times the size of its text. Above a limit, each
/// method throws <see cref="FormatException"/>.
/// </summary>
/// <param name="isStored">Whether the document is a stored policy, which has no limits because it must keep its meaning.</param>
internal sealed class HclLimits(bool isStored)
{
    // The shortest value with a meaning in a policy is "read" and a comma, so 1 MiB has fewer of them than this.
    private const int ValuesMax = 150_000;

    // Policies need two. In JSON, every item has a copy of the labels around it.
    private const int LabelsMax = 8;

    private int _values;

    /// <summary>Counts one value.</summary>
    public void CountValue()
    {
        _values++;
        if (_values > ValuesMax && !isStored)
        {
            throw new FormatException($"the text must have at most {ValuesMax} attributes, blocks and list elements");
        }
    }

    /// <summary>Checks the keys of an item: its name and its labels.</summary>
    public void CheckKeys(IReadOnlyList<string> keys)
    {
        if (keys.Count - 1 > LabelsMax && !isStored)
        {
            throw new FormatException($"{UserText.Quote(keys[0])} must have at most {LabelsMax} labels");
        }
    }
}
