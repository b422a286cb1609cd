namespace RaftSim.WhatIf.Advisor;

/// <summary>A remedy with all the rows of a check-up that it fixes.</summary>
/// <param name="Text">What the operator would do.</param>
/// <param name="Cost">The trade-off.</param>
/// <param name="Reach">The sentence on how many of the failures it fixes.</param>
/// <param name="Rows">The title of each of these rows, and its outcome with the remedy.</param>
internal sealed record CheckUpRemedy(
    string Text, string Cost, string Reach, IReadOnlyList<(string Title, WhatIfOutcome Outcome)> Rows);
