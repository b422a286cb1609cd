using RaftSim.Simulation.Checkers;

namespace RaftSim.Testing;

/// <summary>The commands in the log whose clients got no response. They tell which unknown outcomes were successes.</summary>
/// <param name="log">The applied entries; <see langword="null"/> if the target has not kept them.</param>
/// <param name="acknowledged">The indexes that clients have received.</param>
internal sealed class UnacknowledgedCommands(IReadOnlyList<AppliedResult>? log, IReadOnlySet<LogIndex> acknowledged)
{
    private readonly AppliedResult[] _commands =
        [.. (log ?? []).Where(applied => applied.IsCommand && !acknowledged.Contains(applied.Entry.Index))];

    private readonly HashSet<LogIndex> _claimed = [];

    /// <summary>Whether a command with an unknown outcome may have been applied.</summary>
    public bool MayContain(ReadOnlyMemory<byte> command) => log is null || IndexesOf(command).Any();

    /// <summary>
    /// Returns the first index of a command that was not claimed yet. For duplicate commands, the index is a guess.
    /// </summary>
    public LogIndex? Claim(ReadOnlyMemory<byte> command)
    {
        foreach (LogIndex index in IndexesOf(command))
        {
            if (_claimed.Add(index))
            {
                return index;
            }
        }

        return null;
    }

    private IEnumerable<LogIndex> IndexesOf(ReadOnlyMemory<byte> command) => _commands
        .Where(applied => applied.Entry.SentCommand.Span.SequenceEqual(command.Span))
        .Select(static applied => applied.Entry.Index);
}
