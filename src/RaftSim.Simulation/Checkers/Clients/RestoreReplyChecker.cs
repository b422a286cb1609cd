using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks every step of a restore against the committed log. A step is reported as done only if the log has it, in order, and
/// as rejected only if it is missing, out of order or invalid for the state machine. Only a state that was verified is
/// committed. A leader drops a restore after it has been idle for 30 s, and no sooner. Source: docs/internals/STORAGE.md,
/// "Restoring".
/// </summary>
internal sealed class RestoreReplyChecker(IReadOnlyWorld world, CommitHistory history, SnapshotSaveChecker saves) : IChecker
{
    // Lower and upper bounds, in true time, for 30 s on a server's clock.
    private static readonly Duration _idleTimeoutMin = Duration.Seconds(24);
    private static readonly Duration _idleTimeoutMax = Duration.Seconds(38);

    private readonly Lookup<ServerRequest, (LogIndex MinIndex, Term Term)> _calls = new(ReferenceEqualityComparer.Instance);
    private readonly Lookup<LogIndex, string> _unreported = new();
    private readonly Lookup<LogIndex, bool> _abandoned = new();
    private readonly WriteCounts _counts = new(Name);
    private readonly ReplyBuffer _replies = new();
    private int _replayed;
    private Term _newestTerm;
    private OpenRestore? _open;

    public const string Name = "restore-answers";

    /// <inheritdoc/>
    string IChecker.Name => Name;

    /// <inheritdoc/>
    /// <remarks>Most worlds have no restores.</remarks>
    public bool? HasJudged { get; private set; }

    /// <inheritdoc/>
    public void Requested(int server, ServerRequest request)
    {
        if (request is RestoreSnapshotRequest restore)
        {
            _calls.Add(request, (history.Last, world.At(server).CurrentStatus.Term));
            _counts.Sent(Describe(restore.Step, restore.Payload));
            if (restore.Step.Verb == RestoreVerb.Abandon)
            {
                _abandoned.Add(restore.Step.Restore, true);
            }
            else if (restore.Step.Verb == RestoreVerb.Commit && _open?.Name == restore.Step.Restore)
            {
                // A request has this timeout at the server that forwards it, and again at the leader.
                _open.MayWaitUntil = world.Now + (world.At(server).Options.RequestTimeout * 2);
            }
        }
    }

    /// <inheritdoc/>
    public void Replied(in ReplyObservation observation)
    {
        if (observation.Request is not RestoreSnapshotRequest request)
        {
            return;
        }

        HasJudged = true;
        string step = Describe(request.Step, request.Payload);
        bool TryTakeStepAt(LogIndex index) =>
            _unreported.TryTake(index, out string logged) && string.Equals(logged, step, StringComparison.Ordinal);
        if (observation.Reply is CommandReply done && (done.Index <= _calls[request].MinIndex || !TryTakeStepAt(done.Index)))
        {
            throw new ViolationException(Name, $"server {observation.Server} replied that {step} was done at index "
                + $"{done.Index}, but it is not there, is out of order, or is invalid for the state machine");
        }

        if (observation.Reply is ErrorReply { Kind: not ServerErrorKind.OutcomeUnknown } error)
        {
            _counts.Resolved(step);

            // During an upgrade, a state may require a version that some server lacks.
            if (request.Step.Verb == RestoreVerb.Commit && error.Kind == ServerErrorKind.Refused
                && world.Options.UpgradedStateMachine is null
                && (error.Forwarded || world.At(observation.Server).Status.Role == RaftRole.Leader))
            {
                // The step that rejected it may also have committed the end of the restore.
                _replies.Add(observation);
            }
        }
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        if (observation.Now.Term > _newestTerm)
        {
            _newestTerm = observation.Now.Term;
        }

        while (_replayed < history.Restores.Steps.Count)
        {
            Replay(history.Restores.Steps[_replayed++]);
        }

        while (_replies.TryTake(observation.Server, out ReplyObservation rejection))
        {
            CheckRejectedCommit(rejection);
        }

        if (_open is { } open && observation.Now.Role == RaftRole.Leader && observation.Now.Term == open.Term)
        {
            CheckIdleTimeout(open, observation.Server, observation.Now);
        }

        if (_replayed > 0 && world.At(observation.Server).Node is { IsRestoring: true })
        {
            RequireOpen(observation.Server, observation.Now);
        }
    }

    /// <inheritdoc/>
    public void Stopped(int server)
    {
        while (_replies.TryTake(server, out _))
        {
            // Discard: it is unknown what the server's last step committed.
        }
    }

    private static string Describe(RestoreStep step, ReadOnlyMemory<byte> payload) =>
        $"the step {step.Verb} {step.Number} of restore {step.Restore} with #{TraceHash.Of(payload.Span, 0):x}";

    private void Replay(RestoreHistory.Step entry)
    {
        RestoreStep step = entry.Command.Step;
        if (step.Verb == RestoreVerb.Begin)
        {
            _open = new(entry.Index, entry.Term, world.Now);
        }

        OpenRestore open = _open!;
        bool? isValid = IsValid(entry, open);
        string described = Describe(step, entry.Command.Payload);
        if (isValid != false)
        {
            _unreported.Add(entry.Index, described);
        }

        // A leader abandons a restore without a request, too.
        if (isValid == true && step.Verb != RestoreVerb.Abandon)
        {
            _counts.Resolved(described);
        }

        if (step.Verb == RestoreVerb.Commit && open.Verified?.Parts != step.Number)
        {
            throw new ViolationException(Name, $"restore {open.Name} was committed at index {entry.Index} without verification");
        }

        if (step.Verb == RestoreVerb.Abandon && !_abandoned.Contains(open.Name))
        {
            Duration idle = open.LongestIdle(world.Now);
            if (idle < _idleTimeoutMin)
            {
                throw new ViolationException(
                    Name, $"the leader dropped restore {open.Name} after a pause of only {idle.Rounded()}");
            }
        }

        if (step.Verb == RestoreVerb.Verify && isValid != false && open.Verified?.Parts != step.Number)
        {
            open.Verified = (step.Number, entry.Index);
        }

        open.MayHaveFailed |= isValid != true;
        open.Steps.Add(entry.Index);
        open.IdleSince = null;
        open.DropBy = null;
        _open = step.Verb is RestoreVerb.Commit or RestoreVerb.Abandon ? null : open;
    }

    // Returns whether the state machine must accept a step that is in order; null if that is not known.
    private bool? IsValid(RestoreHistory.Step entry, OpenRestore open)
    {
        RestoreVerb verb = entry.Command.Step.Verb;
        if (verb is RestoreVerb.Commit or RestoreVerb.Abandon)
        {
            return true;
        }

        if (world.HasUserMachine)
        {
            return null;
        }

        if (verb == RestoreVerb.Begin)
        {
            return entry.Command.Payload.Span.SequenceEqual("TallyMachine"u8);
        }

        ReadOnlyMemory<byte> written = entry.Written;
        bool Matches(byte[] saved) =>
            verb == RestoreVerb.Write ? saved.AsSpan().StartsWith(written.Span) : saved.AsSpan().SequenceEqual(written.Span);
        if (!open.MayHaveFailed && saves.Completed.Any(Matches))
        {
            return true;
        }

        bool hasWrongLength = saves.Completed.Any(saved => saved.Length != written.Length
            && saved.AsSpan().CommonPrefixLength(written.Span) == Math.Min(saved.Length, written.Length));
        return verb == RestoreVerb.Verify && hasWrongLength ? false : null;
    }

    // A server takes no snapshot during a restore, so it must drop one that has ended, or whose term has.
    private void RequireOpen(int server, in RaftStatus now)
    {
        LogIndex applied = now.Applied;
        bool isCaughtUp = applied == now.HandedOut && applied <= history.Last;
        RestoreHistory.Step? last = isCaughtUp ? history.Restores.Steps.LastOrDefault(step => step.Index <= applied) : null;
        bool isFinalStep = last is { Command.Step.Verb: RestoreVerb.Commit or RestoreVerb.Abandon };
        if (last is not null && (isFinalStep || last.Term != history.EntryAt(applied).Term))
        {
            throw new ViolationException(Name, $"server {server} keeps a restore that has ended before index {applied.Next}");
        }
    }

    private void CheckRejectedCommit(in ReplyObservation rejection)
    {
        RestoreStep step = ((RestoreSnapshotRequest)rejection.Request).Step;
        (LogIndex lowerBound, Term term) = _calls[rejection.Request];
        if (_open is not { MayHaveFailed: false, Verified: var (parts, index) } open || open.Name != step.Restore)
        {
            return;
        }

        bool wasJustVerified = parts == step.Number && index <= lowerBound && index == open.Steps[^1];
        if (wasJustVerified && term == open.Term && _newestTerm == open.Term)
        {
            throw new ViolationException(
                Name, $"server {rejection.Server} refused to commit restore {open.Name}, which is under way and verified");
        }
    }

    // A leader measures idle time from when it applied a step.
    private void CheckIdleTimeout(OpenRestore open, int leader, in RaftStatus status)
    {
        while (open.AppliedSteps < open.Steps.Count && open.Steps[open.AppliedSteps] <= status.HandedOut)
        {
            open.RecordApplied(world.Now);
        }

        // It can drop the restore only while it can propose.
        ulong backlog = status.LastIndex - LogIndex.Min(status.Applied, status.DurableIndex);
        bool isIdle = status.Applied >= open.Steps[^1] && status.TransferTarget.IsNone && world.Now >= open.MayWaitUntil
            && backlog < (ulong)world.At(leader).Options.UncommittedEntriesMax;
        open.IdleSince = isIdle ? open.IdleSince ?? world.Now : null;
        if (open.IdleSince is { } idleSince && world.Now - idleSince > _idleTimeoutMax)
        {
            open.DropBy ??= status.LastIndex;
        }

        if (open.DropBy is { } dropBy && dropBy <= history.Last && _newestTerm == open.Term)
        {
            throw new ViolationException(
                Name, $"server {leader} has not dropped restore {open.Name} after a pause of {_idleTimeoutMax}");
        }
    }

    // A restore that the log has not ended.
    private sealed class OpenRestore(LogIndex name, Term term, Duration startedAt)
    {
        private Duration _appliedAt = startedAt;
        private Duration _longestIdle;

        public LogIndex Name { get; } = name;

        public Term Term { get; } = term;

        public List<LogIndex> Steps { get; } = [];

        /// <summary>How many of the steps the leader has applied.</summary>
        public int AppliedSteps { get; private set; }

        /// <summary>
        /// The latest number of parts that may have passed verification, and the index of its first verification.
        /// </summary>
        public (ulong Parts, LogIndex Index)? Verified { get; set; }

        /// <summary>Whether the state machine may have rejected a step.</summary>
        public bool MayHaveFailed { get; set; }

        /// <summary>Until when a commit may wait for the followers. The restore is not idle meanwhile.</summary>
        public Duration MayWaitUntil { get; set; }

        public Duration? IdleSince { get; set; }

        /// <summary>An index up to which the log must have a further step.</summary>
        public LogIndex? DropBy { get; set; }

        public Duration LongestIdle(Duration now) => now - _appliedAt > _longestIdle ? now - _appliedAt : _longestIdle;

        public void RecordApplied(Duration now)
        {
            _longestIdle = LongestIdle(now);
            _appliedAt = now;
            AppliedSteps++;
        }
    }
}
