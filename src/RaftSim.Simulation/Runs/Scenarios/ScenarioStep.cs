namespace RaftSim.Simulation.Scenarios;

/// <summary>A timed line of a scenario: an action or an expectation.</summary>
/// <param name="At">The time since the start of the run.</param>
/// <param name="Text">The original text of the line.</param>
/// <param name="Execute">Executes the line.</param>
internal sealed record ScenarioStep(Duration At, string Text, Action<SimBackend> Execute)
{
    /// <summary>The first word of the line, in lower case.</summary>
    public string Verb { get; } = Text.Split(' ')[0].ToLowerInvariant();

    /// <summary>Whether it is an action rather than an expectation.</summary>
    public bool IsAction => !Has(VerbTraits.Expectation);

    /// <summary>Returns whether its verb has a trait.</summary>
    public bool Has(VerbTraits trait) => VerbTable.TraitsOf(Verb).HasFlag(trait);

    /// <summary>Formats the line in scenario syntax.</summary>
    public override string ToString() => $"at {At} {Text}";
}
