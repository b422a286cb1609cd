namespace RaftSim.Server;

/// <summary>
/// The remedies that touch a server's data. A message may be cut or half read, so each has only the first step, which loses
/// nothing. It ends with a pointer to the numbered steps in docs/guides/RECOVERY.md, which <c>raftsim help</c> also prints.
/// </summary>
internal static class DataRemedies
{
    /// <summary>The voters that are safe to start. Those that a recovery has removed may form a second cluster.</summary>
    public const string StoppedVoters = "the stopped voters that have their data, except any that a recovery has removed";

    /// <summary>The remedy for a server that cannot use its data. It continues a sentence.</summary>
    public const string ForUnusableData = $"start {StoppedVoters}. What follows depends on whether they elect a leader. "
        + $"{Manual}#unusable-data, {Help} unusable-data";

    /// <summary>The way to save all writes of a stopped server without a leader. It continues a sentence.</summary>
    public const string SaveFromCopy =
        $"and save its writes from a copy of its data directory. {Manual}#save-from-a-copy, {Help} save-from-copy";

    /// <summary>The remedy for a divergence, whichever servers are reported.</summary>
    public const string ForDivergence =
        "Do not restart or wipe any server yet: a reported one may have the only correct state. "
        + $"First save each server's own state with raftsim operator snapshot save -stale. {Manual}#divergence, "
        + $"{Help} divergence";

    /// <summary>The remedy for a server that applies no entries.</summary>
    public const string ForApplyStall =
        "Skip no command yet: another server may have acknowledged it. First see in raftsim status which servers cannot apply. "
        + $"{Manual}#hung-command, {Help} hung-command";

    /// <summary>Why a recovery keeps no further server. It continues a sentence about the list of servers.</summary>
    public const string ForSeveralSurvivors =
        "must list only the server that this directory belongs to, because a recovery would erase the writes that only another "
        + "listed server has. Recover the server with the longest log alone. Then move the data directories of the others aside, "
        + $"and let them join it. {Manual}#permanent-loss-of-quorum, {Help} lost-quorum";

    private const string Manual = "For the steps, see docs/guides/RECOVERY.md";
    private const string Help = "or run: raftsim help";
    private const string DeleteNothing = "Either may have the data that you need, so delete nothing.";

    /// <summary>Returns the remedy for servers of two clusters, which is the same on both.</summary>
    public static string ForTwoClusters(ServerAddress one, ServerAddress other) =>
        $"{Both(one, other)} are in two clusters, whose writes cannot be merged. {DeleteNothing} First start {StoppedVoters}. "
        + $"Then save both sides before you choose one. {Manual}#two-clusters, {Help} two-clusters";

    /// <summary>Returns the remedy for two copies of a data directory, which is the same on both.</summary>
    public static string ForCopies(ServerAddress one, ServerAddress other) =>
        $"{Both(one, other)} run copies of one data directory, whose writes cannot be merged. {DeleteNothing} Save both before "
        + $"you choose one. {Manual}#copied-directory, {Help} copied-directory";

    /// <summary>Returns the remedy for a server whose committed entries a recovery has replaced.</summary>
    public static string ForReplacedEntries(ServerAddress server) =>
        $"Stop the server at {server} if it runs, and keep its data directory: it has writes that the others lack. Save them "
        + $"before it rejoins. {Manual}#replaced-writes, {Help} replaced-writes";

    /// <summary>Returns the remedy for a server that runs although a recovery has removed it.</summary>
    public static string ForRemovedByRecovery(ServerAddress server) =>
        $"Stop the server at {server}, keep its data directory, and save its writes. Then keep it stopped, or let it rejoin with "
        + $"an empty data directory. {Manual}#replaced-writes, {Help} replaced-writes";

    /// <summary>Returns the remedy for servers that wait for a skip, given the setting with its value.</summary>
    public static string ForPendingSkip(string setting) =>
        $"Start each stopped server with the setting {setting}. Do not restart a running one yet: it may have applied the "
        + $"command. {Manual}#poison-command, {Help} poison-command";

    /// <summary>Returns the remedy for servers that wait to skip a failed command by themselves.</summary>
    public static string ForFailedCommand(string setting) =>
        "Start or reconnect each missing server, at its address and with its data directory, and the cluster goes on by itself. "
        + "If one is lost or must move, or its error names the "
        + $"setting {setting}, you must decide whether to skip the command. {Manual}#poison-command, {Help} poison-command";

    private static string Both(ServerAddress one, ServerAddress other) => one.CompareTo(other) <= 0
        ? $"The servers at {one} and {other}"
        : $"The servers at {other} and {one}";
}
