using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Wire;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Compares the records of every server, and every reply about records, with <see cref="RecordModel"/>. Tokens and policies
/// are such records. A read includes everything that was committed before it; a stale read includes everything that its
/// server had applied.
/// </summary>
internal sealed class RecordHistory(SimWorld world, CommitHistory history) : IChecker
{
    private readonly Lookup<ServerRequest, LogIndex> _floors = new(ReferenceEqualityComparer.Instance);
    private readonly Lookup<LogIndex, (string Write, bool IsDone)> _unreported = new();
    private readonly WriteCounts _counts = new(Name);
    private readonly PerServer<(int Incarnation, LogIndex Index, LogIndex Snapshot)> _compared = new(_ => default);
    private readonly WireDecoder _decoder = new();

    // A server replies in the step in which it commits, and the commit is observed after that step.
    private readonly List<(LogIndex Index, ReplyObservation Answer)> _early = [];
    private LogIndex _followed;

    public const string Name = "record-history";

    /// <inheritdoc/>
    string IChecker.Name => Name;

    /// <inheritdoc/>
    /// <remarks>Many worlds have no records.</remarks>
    public bool? HasJudged { get; private set; }

    /// <summary>The records of the committed log.</summary>
    public RecordModel Model { get; } = new();

    /// <inheritdoc/>
    public void Requested(int server, ServerRequest request)
    {
        if (request is GetRecordsRequest or WriteRecordsRequest)
        {
            bool isStale = request is GetRecordsRequest { Stale: true };
            _floors.Add(request, isStale ? world.At(server).Current.HandedOut : history.Last);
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
                _early.Add((reply.Index, observation));
                JudgeCommitted();
                break;
            case (WriteRecordsRequest, WriteRecordsReply reply):
                _early.Add((reply.Index, observation));
                JudgeCommitted();
                break;
            case (WriteRecordsRequest write, ErrorReply { Kind: not ServerErrorKind.OutcomeUnknown }):
                _counts.Settled(Describe(write.Writes));
                break;
        }
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        while (_followed < history.Last)
        {
            _followed = _followed.Next;
            Follow(history.EntryAt(_followed));
        }

        if (Model.LastChange > LogIndex.Zero || _early.Count > 0)
        {
            JudgeCommitted();
            Compare(observation.Server, observation.Now, isForced: false);
        }
    }

    /// <inheritdoc/>
    public void Ended(int server, in RaftStatus status, ReplicaLog log) => Compare(server, status, isForced: true);

    /// <summary>
    /// Returns the version at a claimed index. Requires that it exists, and that no later version was current at
    /// <paramref name="floor"/>.
    /// </summary>
    public RecordModel.Version RequireVersion(LogIndex index, LogIndex floor, string claim, string checker = Name)
    {
        RecordModel.Version version = Model.AsOf(index);
        if (version.Index != index)
        {
            throw new ViolationException(checker, $"{claim} the records of index {index}, where none were changed");
        }

        return Model.AsOf(floor).Index is var owed && owed > index
            ? throw new ViolationException(checker, $"{claim} the records of index {index}, but misses the change at {owed}")
            : version;
    }

    private static string Describe(IReadOnlyList<RecordWrite> writes) => "the write of " + string.Join(", ", writes.Select(
        static write => $"{write.Name} = {(write.Value is { } value ? $"#{TraceHash.Of(value.Span, 0):x}" : "nothing")}"
            + (write.Cas is { } cas ? $" if at {cas}" : "")));

    private void Follow(in LogEntry entry)
    {
        switch (entry.Kind == EntryKind.Command ? _decoder.DecodeCommand(entry.Payload) : null)
        {
            case WriteRecordsCommand command:
                string write = Describe(command.Writes);
                _counts.Settled(write);
                bool isDone = Model.TryWrite(command.Writes, entry.Index, world.Servers[0].Options.StateLimits.RecordBytes);
                _unreported.Add(entry.Index, (write, isDone));
                break;
            case RestoreCommand when history.Restores.CompletedAt(entry.Index) is { } restored:
                Model.Restore(restored.Manifest.Records, entry.Index);
                break;
        }
    }

    // Compares whole tables only after a change or a snapshot.
    private void Compare(int server, in RaftStatus status, bool isForced)
    {
        SimServer observed = world.At(server);
        if (observed.Node?.State.Records is not { } table)
        {
            return;
        }

        (int, LogIndex, LogIndex) state = (observed.Incarnation, table.Index, status.Snapshot.Index);
        if (isForced || _compared[server] != state || Model.AsOf(status.HandedOut).Index > table.Index)
        {
            _compared[server] = state;
            string claim = $"server {server} has applied index {status.HandedOut}, and has";
            RecordModel.Version version = RequireVersion(table.Index, status.HandedOut, claim);
            Require(claim, RecordModel.Difference(table.All, version.Records.Values));
        }
    }

    private void JudgeCommitted()
    {
        for (int i = _early.Count - 1; i >= 0; i--)
        {
            if (_early[i] is var (index, answer) && index <= _followed)
            {
                _early.RemoveAt(i);
                HasJudged = true;
                if (answer.Request is WriteRecordsRequest write)
                {
                    JudgeWrite(answer.Server, write, (WriteRecordsReply)answer.Reply);
                }
                else
                {
                    JudgeRead(answer.Server, (GetRecordsRequest)answer.Request, (RecordsReply)answer.Reply);
                }
            }
        }
    }

    private void JudgeWrite(int server, WriteRecordsRequest request, WriteRecordsReply reply)
    {
        string write = Describe(request.Writes);
        if (reply.Index <= _floors[request] || !_unreported.TryTake(reply.Index, out (string, bool) logged)
            || logged != (write, reply.Applied))
        {
            throw new ViolationException(Name, $"server {server} replied that {write} was {(reply.Applied ? "" : "not ")}"
                + $"applied at index {reply.Index}, but the log says otherwise");
        }
    }

    private void JudgeRead(int server, GetRecordsRequest request, RecordsReply reply)
    {
        string claim = $"server {server} showed";
        RecordModel.Version version = RequireVersion(reply.Index, _floors[request], claim);
        bool hasCopy = request.Known > LogIndex.Zero;
        bool hasNews = !hasCopy || reply.Index > request.Known || (reply.Index < request.Known && !request.OnlyChanges);
        if (reply.Records is null || !hasNews)
        {
            Require(claim, hasNews == reply.Records is not null
                ? null
                : $"{(hasNews ? "no " : "")}records of index {reply.Index} to a client that has those of {request.Known}");
            return;
        }

        IEnumerable<ClusterRecord> expected = version.Below(request.Prefix);
        if (reply.Deleted is { } deleted)
        {
            // A record that was created and deleted in between may be listed, too.
            string? wrong = deleted.FirstOrDefault(name =>
                version.Records.ContainsKey(name) || !name.StartsWith(request.Prefix, StringComparison.Ordinal));
            string? missing = Model.AsOf(request.Known).Below(request.Prefix).Select(static record => record.Name)
                .FirstOrDefault(name => !version.Records.ContainsKey(name) && !deleted.Contains(name, StringComparer.Ordinal));
            Require(claim, hasCopy && request.OnlyChanges ? null : "changes to a client that requested all records");
            Require(claim, wrong is null ? null : $"{wrong} as deleted at index {reply.Index}");
            Require(claim, missing is null ? null : $"the changes since index {request.Known} without the deletion of {missing}");
            expected = expected.Where(record => record.ModifyIndex > request.Known);
        }

        Require(claim, RecordModel.Difference(reply.Records, expected));
    }

    private static void Require(string claim, string? mistake)
    {
        if (mistake is not null)
        {
            throw new ViolationException(Name, $"{claim} {mistake}");
        }
    }
}
