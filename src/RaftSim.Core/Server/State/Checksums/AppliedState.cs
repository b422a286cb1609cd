namespace RaftSim.Server;

/// <summary>What the typed state of a server was after an entry. A replay of the log must give the same, in any build.</summary>
/// <param name="Index">The entry's index.</param>
/// <param name="Entry">Identifies the entry. Another log may have another one at that index.</param>
/// <param name="Layout">The state's <see cref="StateLayout"/>.</param>
/// <param name="Accepted">The highest <see cref="CommonServerOptions.AcceptReplay"/> that the server has had.</param>
/// <param name="Members">The checksums of the state's members.</param>
internal sealed record AppliedState(
    LogIndex Index, ulong Entry, ulong Layout, long Accepted, IReadOnlyList<MemberChecksum> Members)
{
    /// <summary>The last entry that the server had skipped since its start; 0 for none.</summary>
    public LogIndex Skipped { get; init; }

    /// <summary>
    /// The index of the snapshot that an overridden Load had converted, or 0 for the initial state; otherwise
    /// <see langword="null"/>.
    /// </summary>
    public LogIndex? ConvertedFrom { get; init; }
}
