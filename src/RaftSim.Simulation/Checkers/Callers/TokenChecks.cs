using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks the record cache that a server's API uses to accept or deny a token. The cache is one committed version. It
/// includes what the server has applied, and the committed part of the log that it started with. Unless the leader was
/// unreachable, a follower denies a request or allows a write based on the latest version. Source: docs/SECURITY.md.
/// </summary>
internal sealed class TokenChecks(CommitHistory history, RecordHistory records) : IChecker
{
    private readonly PerServer<(int Incarnation, LogIndex Found, LogIndex HandedOut)> _servers = new(_ => default);

    public const string Name = "token-checks";

    /// <inheritdoc/>
    string IChecker.Name => Name;

    /// <inheritdoc/>
    /// <remarks>Many worlds have no tokens.</remarks>
    public bool? HasJudged { get; private set; }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        (int incarnation, LogIndex found, _) = _servers[observation.Server];
        if (incarnation != observation.Incarnation)
        {
            found = LogIndex.Min(observation.Log.LastIndex, history.Last);
            while (observation.Log.HashAt(found) != history.HashAt(found))
            {
                found = found.Previous;
            }
        }

        _servers[observation.Server] = (observation.Incarnation, found, observation.Now.HandedOut);
    }

    /// <inheritdoc/>
    public void Stopped(int server) => _servers[server] = default;

    /// <summary>Records that the API of a server begins to check a token.</summary>
    public Check Begin(int server) => new(server, history.Last, _servers[server].HandedOut);

    /// <summary>Validates a completed token check.</summary>
    /// <param name="check">The check.</param>
    /// <param name="copy">The cache on which the decision was based.</param>
    /// <param name="isAllowedRead">Whether it has allowed a request that changes nothing.</param>
    public void Decided(Check check, RecordCopy<RecordSet> copy, bool isAllowedRead)
    {
        string claim = $"the API of server {check.Server} decided about a token by";
        if (!copy.IsComplete && !check.HasFailed)
        {
            throw new ViolationException(Name, $"{claim} no records, although each of its reads succeeded");
        }

        // A leader that fails in the step in which it commits is not observed.
        if (!copy.IsComplete || copy.Index > history.Last)
        {
            return;
        }

        HasJudged = true;
        LogIndex floor = isAllowedRead || check.HasFailed || check.HasNoOtherLeader ? check.HandedOut : check.Committed;
        floor = LogIndex.Max(floor, _servers[check.Server].Found);
        RecordModel.Version version = records.RequireVersion(copy.Index, floor, claim, Name);
        if (RecordModel.Difference(copy.Known.Records.Values, version.Below(copy.Prefix)) is { } difference)
        {
            throw new ViolationException(Name, $"{claim} a copy of index {copy.Index} that has {difference}");
        }
    }

    /// <summary>One check of a token.</summary>
    /// <param name="Server">The server.</param>
    /// <param name="Committed">The last committed index when the check began.</param>
    /// <param name="HandedOut">The last index that the server had applied then.</param>
    internal sealed record Check(int Server, LogIndex Committed, LogIndex HandedOut)
    {
        /// <summary>Whether a request of the check failed or timed out.</summary>
        public bool HasFailed { get; set; }

        /// <summary>Whether the server reported that it is the leader, or knows no leader.</summary>
        public bool HasNoOtherLeader { get; set; }
    }
}
