namespace RaftSim.WhatIf.Advisor;

/// <summary>A change of settings or procedure that may let a cluster survive a scenario.</summary>
/// <param name="Text">What the operator would do, starting in lower case.</param>
/// <param name="Cost">The trade-off, in the same form.</param>
/// <param name="Apply">Returns the command line that runs the scenario with this change.</param>
internal sealed record Remedy(string Text, string Cost, Func<WhatIfArguments, WhatIfArguments> Apply)
{
    /// <summary>The start of a text that is too long for the progress line; null to show the whole text.</summary>
    public string? ShortText { get; init; }

    /// <summary>Returns a remedy that makes both changes.</summary>
    public Remedy And(Remedy other) =>
        new($"{Text}, and {other.Text}", $"{Cost}; {other.Cost}", arguments => other.Apply(Apply(arguments)))
        {
            ShortText = ShortText ?? $"{Text}, and {other.ShortText ?? other.Text}",
        };
}
