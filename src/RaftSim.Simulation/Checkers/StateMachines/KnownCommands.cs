using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that a state machine is never given a command that it would reject, or that requires a newer code version.
/// </summary>
internal sealed class KnownCommands(IReadOnlyWorld world) : IBuiltInChecker
{
    /// <inheritdoc/>
    public string Name => CommandValidation.InvariantName;

    /// <inheritdoc/>
    public void Subscribe(WorldListeners listeners) => listeners.Applying += Check;

    private void Check(SimServer server, in AppliedEntry entry)
    {
        // A new version may reject commands that the old one has accepted. It must still apply them.
        if (server.Code.RunsNew || entry.ChecksumRestart != ChecksumRestart.None || entry.Key?.Refusal is not null
            || entry is not { Restore: null, IsTick: false, Session: null or { Verb: SessionVerb.Propose } })
        {
            return;
        }

        (IStateMachine machine, IStateMachine newest) = (server.Apply!.Machine, world.Validator);
        string? problem = CommandValidation.RejectionReason(machine, entry.CommandFor(machine)) is { } reason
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
        if (newest.CodeVersion <= machine.CodeVersion || !CommandValidation.Accepts(newest, command))
        {
            return null;
        }

        int required = newest.RequiredVersion(command);
        return required > machine.CodeVersion
            ? $"requires version {required}, although the server has version {machine.CodeVersion}"
            : null;
    }
}
