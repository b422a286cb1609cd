namespace RaftSim.Testing;

/// <summary>The failure of a conformance test.</summary>
internal sealed class ConformanceException(ContractRule rule, string observed, Exception? cause)
    : Exception($"Broken rule: {rule.Text}\nObserved: {observed}", cause);
