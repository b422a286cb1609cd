using System.Globalization;

namespace RaftSim.Autopilot;

/// <summary>The finding that a server's state is not that of a majority of the voters. The default means no finding.</summary>
/// <param name="At">The latest index at which the state was found to differ.</param>
/// <param name="IsTie">Whether no majority is known for any other state either, so that this server may be right.</param>
internal readonly record struct Divergence(LogIndex At, bool IsTie)
{
    /// <summary>Whether there is a finding.</summary>
    public bool IsFound => At > LogIndex.Zero;

    /// <summary>If only servers of another <c>CodeVersion</c> contradict the server: its version.</summary>
    public int OwnVersion { get; init; }

    /// <summary>The version of those servers.</summary>
    public int OtherVersion { get; init; }

    /// <summary>Whether the versions can explain the finding.</summary>
    public bool IsOfVersions => OwnVersion != OtherVersion;

    /// <summary>Whether a majority is known to have another state.</summary>
    public bool IsOutvoted => IsFound && !IsTie;

    /// <summary>Describes the finding as a reason for the server's health.</summary>
    public string Text => this switch
    {
        { IsOfVersions: true } => string.Create(
            CultureInfo.InvariantCulture,
            $"its CodeVersion {OwnVersion} answers differently from CodeVersion {OtherVersion} at index {At}"),
        { IsTie: true } => $"its state differs from that of other voters at index {At}, and no state has a majority",
        _ => $"its state differs from that of the majority at index {At}",
    };

    /// <summary>Describes the finding about a server, with the remedy.</summary>
    public string ReportOn(string server) => IsOfVersions
        ? $"{server} disagrees with other servers: {Text}; finish the upgrade if that is intended, or go back to one version"
        : $"{server} has diverged: {Text}; replace its data folder or restore an archive";
}
