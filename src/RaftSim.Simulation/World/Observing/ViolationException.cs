namespace RaftSim.Simulation.Checkers;

/// <summary>Reports that an invariant was violated.</summary>
public sealed class ViolationException : Exception
{
    /// <summary>Creates a violation with the checker that found it and an explanation.</summary>
    public ViolationException(string checker, string explanation) : base(explanation) => Checker = checker;

    /// <summary>Creates a violation without a checker or an explanation.</summary>
    public ViolationException() { }

    /// <summary>Creates a violation that belongs to no checker.</summary>
    public ViolationException(string message) : base(message) { }

    /// <summary>Creates a violation that was caused by another exception.</summary>
    public ViolationException(string message, Exception inner) : base(message, inner) { }

    /// <summary>The name of the checker that found the violation.</summary>
    public string Checker { get; } = "";
}
