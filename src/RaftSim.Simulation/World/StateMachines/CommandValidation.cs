using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

/// <summary>Asks a state machine about a command, as a server does before it accepts one.</summary>
internal static class CommandValidation
{
    /// <summary>The invariant that a state machine gets only commands that it accepts.</summary>
    public const string InvariantName = "known-commands";

    /// <summary>Whether a state machine's validation accepts a command.</summary>
    public static bool Accepts(IStateMachine machine, ReadOnlyMemory<byte> command) => RejectionReason(machine, command) is null;

    /// <summary>Returns why a state machine rejects a command; <see langword="null"/> if it does not.</summary>
    public static string? RejectionReason(IStateMachine machine, ReadOnlyMemory<byte> command)
    {
        try
        {
            machine.ValidateCommand(command);
            return null;
        }
        catch (Exception exception) when (exception is not (ViolationException or OutOfMemoryException))
        {
            return exception.Message;
        }
    }

    /// <summary>
    /// Gives a command for an old server its required version, as if an upgraded server had forwarded it. Nothing else protects
    /// an old version that accepts commands which it does not know.
    /// </summary>
    public static ServerRequest WithRequiredVersion(ServerRequest request, IStateMachine older, IStateMachine newest) =>
        request is ProposeRequest propose && Accepts(older, propose.Payload) && Accepts(newest, propose.Payload)
            ? propose with { RequiredVersion = newest.RequiredVersion(propose.Payload) }
            : request;
}
