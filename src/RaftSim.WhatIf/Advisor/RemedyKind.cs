namespace RaftSim.WhatIf.Advisor;

/// <summary>Remedies that differ only by a value.</summary>
/// <param name="Name">What they change.</param>
/// <param name="Variants">The remedies, the mildest first.</param>
internal sealed record RemedyKind(string Name, Remedy[] Variants)
{
    /// <summary>The middle variant, which is tried together with remedies of other kinds.</summary>
    public Remedy MedianVariant => Variants[(Variants.Length - 1) / 2];
}
