using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>Checks that a state machine is never given a command that it would refuse.</summary>
internal static class KnownCommands
{
    /// <summary>The name of the rule.</summary>
    public const string Name = "known-commands";

    /// <summary>Returns why a state machine refuses a command; <see langword="null"/> if it does not.</summary>
    public static string? Objection(IStateMachine machine, ReadOnlyMemory<byte> command)
    {
        try
        {
            machine.ValidateCommand(command);
            return null;
        }
        catch (Exception exception) when (exception is not ViolationException)
        {
            return exception.Message;
        }
    }

    /// <summary>Judges an entry before a server applies it.</summary>
    public static void Require(int server, IStateMachine machine, in AppliedEntry entry)
    {
        if (SessionMachine.IsForMachine(entry, default) && Objection(machine, entry.Payload) is { } objection)
        {
            throw new ViolationException(Name, $"server {server} is given the command {Readable.Of(entry.Payload.Span)} at index "
                + $"{entry.Index}, which its state machine refuses: {objection}");
        }
    }
}
