using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks the numbers that a client session gives its commands: 1, 2, 3, … in the order of the calls, the same in every attempt,
/// and as soon as they fit into the window. Every request names the oldest open one. Source: dissertation §6.3.
/// </summary>
/// <param name="window">How many consecutive numbers may be in progress.</param>
internal sealed class SessionNumbering(int window)
{
    // The commands that have not ended, in the order of the calls. The number is 0 until the first attempt.
    private readonly List<(SessionAttempts Call, ulong Number)> _commands = [];
    private ulong _last;

    private ulong Oldest => _commands is [{ Number: > 0 } first, ..] ? first.Number : _last + 1;

    /// <summary>Records the call of a command.</summary>
    public void Called(SessionAttempts call) => _commands.Add((call, 0));

    /// <summary>Records that a call was answered or abandoned.</summary>
    public void Ended(SessionAttempts call) => _commands.RemoveAll(command => command.Call == call);

    /// <summary>Checks an attempt of a command.</summary>
    public void Sent(SessionAttempts call, LogIndex session, SessionNumber? given)
    {
        int at = _commands.FindIndex(command => command.Call == call);
        if (at < 0 || (at > 0 && _commands[at - 1].Number == 0))
        {
            throw SessionAttempts.Violation("sends a command that was abandoned, or before one that was called earlier");
        }

        ulong number = _commands[at].Number > 0 ? _commands[at].Number : ++_last;
        _commands[at] = (call, number);
        SessionNumber due = new(session, number, Oldest);
        if (given != due)
        {
            throw SessionAttempts.Violation($"sends {given} in place of {due}");
        }

        if (number - Oldest >= (ulong)window)
        {
            throw SessionAttempts.Violation($"with a window of {window} sends number {number} while {Oldest} is open");
        }
    }

    /// <summary>Checks an attempt to renew the session.</summary>
    public void Sent(LogIndex session, KeepSessionRequest keep)
    {
        if (keep.Session != session || keep.OldestOpen != Oldest)
        {
            throw SessionAttempts.Violation($"named {session}, with the oldest open number {Oldest}, sends {keep}");
        }
    }

    /// <summary>Checks a moment in which the session has sent all that it wants to send.</summary>
    public void Rests()
    {
        if (_commands is [.., { Number: 0 }] && _last + 1 - Oldest < (ulong)window)
        {
            throw SessionAttempts.Violation($"lets a command wait although number {_last + 1} fits into its window");
        }
    }
}
