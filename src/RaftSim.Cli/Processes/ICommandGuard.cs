using System.Diagnostics;

namespace RaftSim.Cli.Processes;

/// <summary>
/// Kills the command of <c>var lock</c> and its descendants if this process dies before it has disposed the guard. Nothing would
/// renew their lock any more.
/// </summary>
internal interface ICommandGuard : IDisposable
{
    /// <summary>Starts the command, which is guarded from its first instruction on.</summary>
    Process Start(ProcessStartInfo start);

    /// <summary>Reports that the command has exited, so that its process ID may be reused. Descendants stay guarded.</summary>
    void OnCommandExited();

    /// <summary>Kills the descendants of a command that has exited, and waits for that. Only disposal may follow.</summary>
    void KillDescendants();
}
