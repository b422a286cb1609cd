using System.Globalization;

namespace RaftSim.Autopilot;

/// <summary>
/// A detected divergence: a server's state differs from that of a majority of the voters. The default means none.
/// </summary>
/// <param name="Index">The latest index at which the divergence was detected.</param>
/// <param name="IsTie">Whether no majority is known for any other state either, so that this server may be correct.</param>
internal readonly record struct Divergence(LogIndex Index, bool IsTie)
{
    /// <summary>Whether a divergence was detected.</summary>
    public bool IsDetected => Index > LogIndex.Zero;

    /// <summary>This server's <c>CodeVersion</c> at the time, if a different one can explain the divergence.</summary>
    public int LocalVersion { get; init; }

    /// <summary>That different version, which may have been replaced or rolled back since.</summary>
    public int OtherVersion { get; init; }

    /// <summary>Whether version skew can explain the divergence.</summary>
    public bool IsVersionSkew => LocalVersion != OtherVersion;

    /// <summary>Whether a majority is known to have another state.</summary>
    public bool IsInMinority => IsDetected && !IsTie;

    /// <summary>
    /// Whether the server gives no linearizable result. That must stop neither all servers in a tie, nor an upgrade.
    /// </summary>
    public bool WithholdsResults => IsInMinority && !IsVersionSkew;

    /// <summary>Describes the divergence as the reason why the server is unhealthy.</summary>
    public string Text => this switch
    {
        { IsVersionSkew: true } => string.Create(
            CultureInfo.InvariantCulture,
            $"its results up to index {Index} differ from those of other servers, which a change between CodeVersion "
                + $"{Math.Min(LocalVersion, OtherVersion)} and {Math.Max(LocalVersion, OtherVersion)} can explain"),
        { IsTie: true } => $"its state differs from that of other voters at index {Index}, and no state has a majority",
        _ => $"its state differs from that of the majority at index {Index}",
    };

    /// <summary>Describes the divergence of the named server, with the remedy.</summary>
    public string DescribeFor(string server) => IsVersionSkew
        ? $"{server} disagrees with other servers: {Text}; it keeps serving. If this report stays although all servers run one "
            + "version, compare their states. For the steps, run: raftsim help divergence"
        : $"{server} has diverged: {Text}; it may have the only correct state, so save it before you restart or repair any "
            + "server. For the steps, run: raftsim help divergence";
}
