using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that a non-stale query is served as of an index that covers everything committed before the query, even if no
/// client knew of it (dissertation §6.4: the read index of a leader that has committed in its term, and still leads). This is
/// stricter than what clients can observe, so it finds reads from a deposed leader even if there were no writes.
/// </summary>
internal sealed class ReadsSeeCommits(CommitHistory history) : IChecker
{
    private readonly Lookup<ServerRequest, LogIndex> _committed = new(ReferenceEqualityComparer.Instance);

    /// <inheritdoc/>
    public string Name => "reads-see-commits";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Requested(int server, ServerRequest request)
    {
        if (request is QueryRequest { Stale: false } query)
        {
            _committed[query] = history.Last;
        }
    }

    /// <inheritdoc/>
    public void Replied(in ReplyObservation observation)
    {
        if (observation is not { Request: QueryRequest { Stale: false } query, Reply: QueryReply reply })
        {
            return;
        }

        LogIndex committed = _committed[query];
        HasJudged |= committed > LogIndex.Zero;
        if (reply.Index < committed)
        {
            throw new ViolationException(Name, $"server {observation.Server} served a query as of index {reply.Index}, but "
                + $"{committed} was committed before the request");
        }
    }
}
