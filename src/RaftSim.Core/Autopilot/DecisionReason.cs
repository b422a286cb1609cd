namespace RaftSim.Autopilot;

/// <summary>The reason for an autopilot decision: a machine-readable code and a human-readable message.</summary>
/// <param name="Code">The code.</param>
/// <param name="Text">The message; empty if there is no reason.</param>
internal readonly record struct DecisionReason(ReasonCode Code, string Text)
{
    /// <summary>No reason.</summary>
    public static DecisionReason None { get; } = new(ReasonCode.None, "");

    /// <summary>Whether there is no reason.</summary>
    public bool IsNone => Text.Length == 0;

    /// <inheritdoc/>
    public override string ToString() => Text;
}
