namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that a command is skipped by every server that applies beyond its index, or by none. So no command is skipped that any
/// process has completed, or acknowledged.
/// </summary>
internal sealed class SkipConsistency
{
    /// <summary>The name of the checker.</summary>
    public const string Name = "same-skips";

    private readonly SortedDictionary<LogIndex, (int Server, bool IsSkipped)> _first = [];

    /// <summary>Whether a server has skipped or applied the fatal command.</summary>
    public bool HasChecked => _first.Count > 0;

    /// <summary>Checks whether a server, like the others, skipped or applied an entry with the fatal command.</summary>
    public void Require(int server, LogIndex index, bool isSkipped)
    {
        if (!_first.TryAdd(index, (server, isSkipped)) && _first[index].IsSkipped != isSkipped)
        {
            (int skipped, int applied) = isSkipped ? (server, _first[index].Server) : (_first[index].Server, server);
            throw new ViolationException(
                Name, $"server {skipped} has skipped the command at index {index}, but server {applied} has not");
        }
    }
}
