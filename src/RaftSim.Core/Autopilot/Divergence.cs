namespace RaftSim.Autopilot;

/// <summary>The finding that a server's state is not that of a majority of the voters. The default means no finding.</summary>
/// <param name="At">The latest index at which the state was found to differ.</param>
/// <param name="IsTie">Whether no majority is known for any other state either, so that this server may be right.</param>
internal readonly record struct Divergence(LogIndex At, bool IsTie)
{
    /// <summary>Whether there is a finding.</summary>
    public bool IsFound => At > LogIndex.Zero;

    /// <summary>Describes the finding as a reason for the server's health.</summary>
    public string Text => IsTie
        ? $"its state differs from that of other voters at index {At}, and no state has a majority"
        : $"its state differs from that of the majority at index {At}";
}
