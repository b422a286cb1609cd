namespace RaftSim.Testing;

/// <summary>A rule that a conformance test checks.</summary>
/// <param name="Text">The rule in plain words, for the message of a failure.</param>
/// <param name="Seconds">The time limit of each call or wait that checks it.</param>
internal sealed record ContractRule(string Text, int Seconds = 20);
