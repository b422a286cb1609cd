using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks the ACL cache that a server's API uses to accept or deny a token. The cache is one committed version. It
/// includes what the server has applied, and the committed part of the log that it started with. Unless the leader was
/// unreachable, a follower denies a request or allows a write based on the latest version. Source: docs/guides/SECURITY.md.
/// </summary>
internal sealed class TokenAuthChecker(CommitHistory history, AclRecordChecker records) : IBuiltInChecker
{
    private readonly PerServer<(int Incarnation, LogIndex Found)> _servers = new(_ => default);

    public const string Name = "token-checks";

    /// <inheritdoc/>
    string IChecker.Name => Name;

    /// <inheritdoc/>
    /// <remarks>Many worlds have no tokens.</remarks>
    public bool? HasJudged { get; private set; }

    /// <inheritdoc/>
    public void Subscribe(WorldListeners listeners) => listeners.TokenCheckEnded += CheckDecision;

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        (int incarnation, LogIndex recovered) = _servers[observation.Server];
        if (incarnation != observation.Incarnation)
        {
            recovered = LogIndex.Min(observation.Log.LastIndex, history.Last);
            while (observation.Log.HashAt(recovered) != history.HashAt(recovered))
            {
                recovered = recovered.Previous;
            }
        }

        _servers[observation.Server] = (observation.Incarnation, recovered);
    }

    /// <inheritdoc/>
    public void Stopped(int server) => _servers[server] = default;

    /// <summary>Validates a completed token check.</summary>
    /// <param name="check">The check.</param>
    /// <param name="cache">The cache on which the decision was based.</param>
    /// <param name="isAllowedRead">Whether it has allowed a request that changes nothing.</param>
    public void CheckDecision(TokenCheck check, AclRecordCache<RawAclRecordView> cache, bool isAllowedRead)
    {
        string claim = $"the API of server {check.Server} decided about a token by";
        if (!cache.IsComplete && !check.HasFailed)
        {
            throw new ViolationException(Name, $"{claim} no records, although each of its reads succeeded");
        }

        // A leader that fails in the step in which it commits is not observed.
        if (!cache.IsComplete || cache.Index > history.Last)
        {
            return;
        }

        HasJudged = true;
        LogIndex floor = isAllowedRead || check.HasFailed || check.HasNoOtherLeader ? check.Delivered : check.Committed;
        floor = LogIndex.Max(floor, _servers[check.Server].Found);
        AclRecordModel.Version version = records.RequireVersion(cache.Index, floor, claim, Name);
        if (AclRecordModel.Difference(cache.View.Records.Values, version.WithPrefix(cache.Prefix)) is { } difference)
        {
            throw new ViolationException(Name, $"{claim} a copy of index {cache.Index} that has {difference}");
        }
    }
}
