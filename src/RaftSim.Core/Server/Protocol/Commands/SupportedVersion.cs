namespace RaftSim.Server;

/// <summary>The commands that a server can apply.</summary>
/// <param name="CommandLevel">Its <see cref="Announcement.CommandLevel"/>.</param>
/// <param name="CodeVersion">Its <see cref="IStateMachine.CodeVersion"/>.</param>
internal readonly record struct SupportedVersion(int CommandLevel, int CodeVersion)
{
    /// <summary>Returns a stored value.</summary>
    public static SupportedVersion Of(ulong commandLevel, ulong codeVersion) =>
        new(int.CreateSaturating(commandLevel), int.CreateSaturating(codeVersion));

    /// <summary>Returns what both servers support.</summary>
    public SupportedVersion Min(SupportedVersion other) =>
        new(Math.Min(CommandLevel, other.CommandLevel), Math.Min(CodeVersion, other.CodeVersion));
}
