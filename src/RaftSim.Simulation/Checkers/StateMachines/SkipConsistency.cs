using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that a command is skipped by every server that applies beyond its index, or by none. So no command is skipped that any
/// process has completed, or acknowledged.
/// </summary>
internal sealed class SkipConsistency : IBuiltInChecker
{
    private readonly SortedDictionary<LogIndex, (int Server, bool IsSkipped)> _first = [];

    /// <inheritdoc/>
    public string Name => SimApplyStage.SkipInvariantName;

    /// <summary>Whether a server has skipped or applied the failed command.</summary>
    public bool HasChecked => _first.Count > 0;

    /// <inheritdoc/>
    public void Subscribe(WorldListeners listeners) => listeners.FailingCommandEnded +=
        (server, in entry, in result) => Require(server.Number, entry.Index, result.Outcome == ApplyOutcome.Skipped);

    /// <summary>Checks whether a server, like the others, skipped or applied an entry with the failed command.</summary>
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
