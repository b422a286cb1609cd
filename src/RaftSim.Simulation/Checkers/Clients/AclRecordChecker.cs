using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Wire;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Compares the ACL records (tokens and policies) of every server, and every reply about them, with <see cref="AclRecordModel"/>.
/// A read includes everything that was committed before it; a stale read includes everything that its server had applied.
/// </summary>
internal sealed class AclRecordChecker(IReadOnlyWorld world, CommitHistory history) : IChecker
{
    private readonly Lookup<ServerRequest, LogIndex> _lowerBounds = new(ReferenceEqualityComparer.Instance);
    private readonly Lookup<LogIndex, (string Write, bool IsDone)> _unreported = new();
    private readonly WriteCounts _counts = new(Name);
    private readonly PerServer<(int Incarnation, LogIndex Index, LogIndex Snapshot)> _compared = new(_ => default);
    private readonly WireDecoder _decoder = new();

    // A server replies in the step in which it commits, and the commit is observed after that step.
    private readonly List<(LogIndex Index, ReplyObservation Observation)> _deferred = [];
    private LogIndex _replayed;

    public const string Name = "record-history";

    /// <inheritdoc/>
    string IChecker.Name => Name;

    /// <inheritdoc/>
    /// <remarks>Many worlds have no ACL records.</remarks>
    public bool? HasJudged { get; private set; }

    /// <summary>The ACL records of the committed log.</summary>
    public AclRecordModel Model { get; } = new();

    /// <inheritdoc/>
    public void Requested(int server, ServerRequest request)
    {
        if (request is GetRecordsRequest or WriteRecordsRequest)
        {
            bool isStale = request is GetRecordsRequest { Stale: true };
            _lowerBounds.Add(request, isStale ? world.At(server).CurrentStatus.HandedOut : history.Last);
        }

        if (request is WriteRecordsRequest write)
        {
            _counts.Sent(Describe(write.Writes));
        }
    }

    /// <inheritdoc/>
    public void Replied(in ReplyObservation observation)
    {
        switch (observation.Request, observation.Reply)
        {
            case (GetRecordsRequest, RecordsReply reply):
                _deferred.Add((reply.Index, observation));
                CheckCommitted();
                break;
            case (WriteRecordsRequest, WriteRecordsReply reply):
                _deferred.Add((reply.Index, observation));
                CheckCommitted();
                break;
            case (WriteRecordsRequest write, ErrorReply { Kind: not ServerErrorKind.OutcomeUnknown }):
                _counts.Resolved(Describe(write.Writes));
                break;
        }
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        while (_replayed < history.Last)
        {
            _replayed = _replayed.Next;
            Replay(history.EntryAt(_replayed));
        }

        if (Model.LastChange > LogIndex.Zero || _deferred.Count > 0)
        {
            CheckCommitted();
            Compare(observation.Server, observation.Now, isForced: false);
        }
    }

    /// <inheritdoc/>
    public void Ended(int server, in RaftStatus status, ReplicaLog log) => Compare(server, status, isForced: true);

    /// <summary>
    /// Returns the version at a claimed index. Requires that it exists, and that no later version was current at
    /// <paramref name="lowerBound"/>.
    /// </summary>
    public AclRecordModel.Version RequireVersion(LogIndex index, LogIndex lowerBound, string claim, string checker = Name)
    {
        AclRecordModel.Version version = Model.AsOf(index);
        if (version.Index != index)
        {
            throw new ViolationException(checker, $"{claim} the records of index {index}, where none were changed");
        }

        LogIndex required = Model.AsOf(lowerBound).Index;
        if (required > index)
        {
            throw new ViolationException(checker, $"{claim} the records of index {index}, but misses the change at {required}");
        }

        return version;
    }

    private static string Describe(IReadOnlyList<RecordWrite> writes) =>
        "the write of " + string.Join(", ", writes.Select(DescribeOne));

    private static string DescribeOne(RecordWrite write)
    {
        string content = write.Value is { } value ? $"#{TraceHash.Of(value.Span, 0):x}" : "nothing";
        return write.Cas is { } cas ? $"{write.Name} = {content} if at {cas}" : $"{write.Name} = {content}";
    }

    private void Replay(in LogEntry entry)
    {
        switch (entry.Kind == EntryKind.Command ? _decoder.DecodeCommand(entry.Payload) : null)
        {
            case WriteRecordsCommand command:
                string write = Describe(command.Writes);
                _counts.Resolved(write);
                bool isApplied = Model.TryWrite(command.Writes, entry.Index, world.Servers[0].Options.StateLimits.RecordBytes);
                _unreported.Add(entry.Index, (write, isApplied));
                break;
            case RestoreCommand commit when history.Restores.CompletedAt(entry.Index) is { } restored:
                Model.Restore(restored.Manifest.Records, commit.Step, entry.Index);
                if (restored.RaisesFloor)
                {
                    Model.Renumber(entry.Index);
                }
                break;
        }
    }

    // Compares whole tables only after a change or a snapshot.
    private void Compare(int server, in RaftStatus status, bool isForced)
    {
        SimServer observed = world.At(server);
        if (observed.Node?.State.AclRecords is not { } table)
        {
            return;
        }

        (int, LogIndex, LogIndex) state = (observed.Incarnation, table.Index, status.Snapshot.Index);
        if (isForced || _compared[server] != state || Model.AsOf(status.HandedOut).Index > table.Index)
        {
            _compared[server] = state;
            string claim = $"server {server} has applied index {status.HandedOut}, and has";
            AclRecordModel.Version version = RequireVersion(table.Index, status.HandedOut, claim);
            Require(claim, AclRecordModel.Difference(table.All, version.Records.Values));
        }
    }

    private void CheckCommitted()
    {
        for (int i = _deferred.Count - 1; i >= 0; i--)
        {
            (LogIndex index, ReplyObservation deferred) = _deferred[i];
            if (index <= _replayed)
            {
                _deferred.RemoveAt(i);
                HasJudged = true;
                if (deferred.Request is WriteRecordsRequest write)
                {
                    CheckWrite(deferred.Server, write, (WriteRecordsReply)deferred.Reply);
                }
                else
                {
                    CheckRead(deferred.Server, (GetRecordsRequest)deferred.Request, (RecordsReply)deferred.Reply);
                }
            }
        }
    }

    private void CheckWrite(int server, WriteRecordsRequest request, WriteRecordsReply reply)
    {
        string write = Describe(request.Writes);
        bool isLogged = _unreported.TryTake(reply.Index, out (string Write, bool IsApplied) logged);
        bool matchesLog = isLogged && logged == (write, reply.Applied);
        if (!matchesLog || reply.Index <= _lowerBounds[request])
        {
            throw new ViolationException(Name, $"server {server} replied that {write} was {(reply.Applied ? "" : "not ")}"
                + $"applied at index {reply.Index}, but the log says otherwise");
        }
    }

    private void CheckRead(int server, GetRecordsRequest request, RecordsReply reply)
    {
        string claim = $"server {server} showed";
        AclRecordModel.Version version = RequireVersion(reply.Index, _lowerBounds[request], claim);
        bool hasCache = request.Known > LogIndex.Zero;
        bool hasChanges = !hasCache || reply.Index > request.Known || (reply.Index < request.Known && !request.OnlyChanges);
        string Subject() => $"records of index {reply.Index} to a client that has those of {request.Known}";
        if (reply.Records is null)
        {
            Require(claim, hasChanges ? $"no {Subject()}" : null);
            return;
        }

        Require(claim, hasChanges ? null : Subject());
        IEnumerable<ClusterRecord> expected = version.WithPrefix(request.Prefix);
        if (reply.Deleted is { } deleted)
        {
            // A record that was created and deleted in between may be listed, too.
            string? wrong = deleted.FirstOrDefault(name =>
                version.Records.ContainsKey(name) || !name.StartsWith(request.Prefix, StringComparison.Ordinal));
            string? missing = Model.AsOf(request.Known).WithPrefix(request.Prefix).Select(static record => record.Name)
                .FirstOrDefault(name => !version.Records.ContainsKey(name) && !deleted.Contains(name, StringComparer.Ordinal));
            Require(claim, hasCache && request.OnlyChanges ? null : "changes to a client that requested all records");
            Require(claim, wrong is null ? null : $"{wrong} as deleted at index {reply.Index}");
            Require(claim, missing is null ? null : $"the changes since index {request.Known} without the deletion of {missing}");
            expected = expected.Where(record => record.ModifyIndex > request.Known);
        }

        Require(claim, AclRecordModel.Difference(reply.Records, expected));
    }

    private static void Require(string claim, string? error)
    {
        if (error is not null)
        {
            throw new ViolationException(Name, $"{claim} {error}");
        }
    }
}
