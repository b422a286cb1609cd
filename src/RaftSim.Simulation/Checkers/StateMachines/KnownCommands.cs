using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that a state machine is never given a command that it would reject, or that requires a newer code version.
/// </summary>
internal static class KnownCommands
{
    /// <summary>The name of the checker.</summary>
    public const string Name = "known-commands";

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

    /// <summary>Checks an entry before a server applies it.</summary>
    public static void Require(SimServer server, IStateMachine machine, IStateMachine newest, in AppliedEntry entry)
    {
        // A new version may reject commands that the old one has accepted. It must still apply them.
        if (server.Code.RunsNew || entry.ChangesCodeVersion || entry.Key?.Refusal is not null
            || entry is not { Restore: null, IsTick: false, Session: null or { Verb: SessionVerb.Propose } })
        {
            return;
        }

        string? problem = RejectionReason(machine, entry.CommandFor(machine)) is { } reason
            ? $"its state machine refuses: {reason}"
            : MissingVersion(machine, newest, entry.CommandFor(newest));
        if (problem is not null)
        {
            throw new ViolationException(
                Name, $"server {server.Number} is given the command {ByteFormatter.Of(entry.SentCommand.Span)} "
                + $"at index {entry.Index}, which {problem}");
        }
    }

    private static string? MissingVersion(IStateMachine machine, IStateMachine newest, ReadOnlyMemory<byte> command)
    {
        if (newest.CodeVersion <= machine.CodeVersion || !Accepts(newest, command))
        {
            return null;
        }

        int required = newest.RequiredVersion(command);
        return required > machine.CodeVersion
            ? $"requires version {required}, although the server has version {machine.CodeVersion}"
            : null;
    }
}
