namespace RaftSim.Simulation;

/// <summary>A decision that took effect.</summary>
/// <param name="Decision">The decision.</param>
/// <param name="At">When it took effect, since the start of the world.</param>
/// <param name="Words">A human-readable description of its effects.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record DecisionEntry(Decision Decision, Duration At, string Words);

/// <summary>The decisions that took effect in a run, in order: <see cref="SimWorld.Decisions"/>.</summary>
public sealed class DecisionLog
{
    // Long enough to recognise the decision. Its first effect is always listed, but not those of a thousand injections.
    private const int WordsMax = 90;
    private const string AndMore = ", and so on";

    private readonly List<DecisionEntry> _entries = [];

    /// <summary>All decisions that took effect.</summary>
    public IReadOnlyList<DecisionEntry> Entries => _entries;

    /// <summary>The single injections of the event-triggered faults that ran in full.</summary>
    internal List<Decision> Parts { get; } = [];

    /// <summary>Adds a decision; returns its position, by which later effects are attributed to it.</summary>
    internal int Add(Decision decision, Duration at, string words = "")
    {
        _entries.Add(new DecisionEntry(decision, at, words));
        return _entries.Count - 1;
    }

    /// <summary>Adds an effect of a decision, which may come later than the decision itself.</summary>
    internal void Tell(int place, Duration at, string words)
    {
        DecisionEntry entry = _entries[place];
        if (entry.Words.EndsWith(AndMore, StringComparison.Ordinal))
        {
            return;
        }

        string what = at == entry.At ? words : $"at {at.Rounded()} {words}";
        string more = entry.Words.Length == 0 ? what : $"{entry.Words}, {what}";
        _entries[place] = entry with { Words = more.Length > WordsMax && entry.Words.Length > 0 ? entry.Words + AndMore : more };
    }
}
