namespace RaftSim.Simulation.Stories;

/// <summary>A line of a story: the events of about one second.</summary>
/// <param name="At">The time of the first event since the start of the story.</param>
/// <param name="Health">The health that the cluster reports afterwards.</param>
/// <param name="FailureTolerance">The failure tolerance that the cluster reports afterwards.</param>
/// <param name="Text">The events in sentences.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record StoryLine(Duration At, StoryHealth Health, int FailureTolerance, string Text)
{
    /// <summary>How many voters may really fail afterwards. A cluster reports more until it has noticed a failure.</summary>
    internal int RealTolerance { get; init; } = int.MaxValue;

    /// <summary>The events without times and amounts, to find repeated lines.</summary>
    internal string Key { get; init; } = "";

    /// <summary>The indexes of its events among those of the story; none for the line about the end.</summary>
    internal Range Events { get; init; }
}
