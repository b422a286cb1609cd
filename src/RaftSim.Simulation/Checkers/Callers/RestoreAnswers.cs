using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks every step of a restore against the committed log. A step is reported as done only if the log has it, in order, and
/// as rejected only if it is missing, out of order or invalid for the state machine. Only a state that was verified is
/// committed. A leader drops a restore after it has been idle for 30 s, and no sooner. Source: docs/STORAGE.md, "Restoring".
/// </summary>
internal sealed class RestoreAnswers(SimWorld world, CommitHistory history, SavedStates saves) : IChecker
{
    // Lower and upper bounds, in true time, for 30 s on a server's clock.
    private static readonly Duration _patienceMin = Duration.Seconds(24);
    private static readonly Duration _patienceMax = Duration.Seconds(38);

    private readonly Lookup<ServerRequest, (LogIndex Floor, Term Term)> _calls = new(ReferenceEqualityComparer.Instance);
    private readonly Lookup<LogIndex, string> _unreported = new();
    private readonly Lookup<LogIndex, bool> _abandoned = new();
    private readonly WriteCounts _counts = new(Name);
    private readonly HeldAnswers _answers = new();
    private int _followed;
    private Term _newestTerm;
    private Progress? _open;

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
            _calls.Add(request, (history.Last, world.At(server).Current.Term));
            _counts.Sent(Describe(restore.Step, restore.Payload));
            if (restore.Step.Verb == RestoreVerb.Abandon)
            {
                _abandoned.Add(restore.Step.Restore, true);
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
        if (observation.Reply is CommandReply done
            && (done.Index <= _calls[request].Floor || !_unreported.TryTake(done.Index, out string logged)
                || !string.Equals(logged, step, StringComparison.Ordinal)))
        {
            throw new ViolationException(Name, $"server {observation.Server} replied that {step} was done at index "
                + $"{done.Index}, but it is not there, is out of order, or is invalid for the state machine");
        }

        if (observation.Reply is ErrorReply { Kind: not ServerErrorKind.OutcomeUnknown } error)
        {
            _counts.Settled(step);

            // During an upgrade, a state may require a version that some server lacks.
            if (request.Step.Verb == RestoreVerb.Commit && error.Kind == ServerErrorKind.Refused
                && world.Options.UpgradedStateMachine is null
                && (error.Forwarded || world.At(observation.Server).Status.Role == RaftRole.Leader))
            {
                // The step that rejected it may also have committed the end of the restore.
                _answers.Add(observation);
            }
        }
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        _newestTerm = observation.Now.Term > _newestTerm ? observation.Now.Term : _newestTerm;
        while (_followed < history.Restores.Steps.Count)
        {
            Follow(history.Restores.Steps[_followed++]);
        }

        while (_answers.TryTake(observation.Server, out ReplyObservation refusal))
        {
            JudgeRefusedCommit(refusal);
        }

        if (_open is { } open && observation.Now.Role == RaftRole.Leader && observation.Now.Term == open.Term)
        {
            Watch(open, observation.Server, observation.Now);
        }

        if (_followed > 0 && world.At(observation.Server).Node is { IsRestoring: true })
        {
            RequireOpen(observation.Server, observation.Now);
        }
    }

    /// <inheritdoc/>
    public void Stopped(int server)
    {
        while (_answers.TryTake(server, out _))
        {
            // Discard: it is unknown what the server's last step committed.
        }
    }

    private static string Describe(RestoreStep step, ReadOnlyMemory<byte> payload) =>
        $"the step {step.Verb} {step.Number} of restore {step.Restore} with #{TraceHash.Of(payload.Span, 0):x}";

    private void Follow(RestoreHistory.Step taken)
    {
        RestoreStep step = taken.Command.Step;
        Progress open = _open = step.Verb == RestoreVerb.Begin ? new(taken.Index, taken.Term, world.Now) : _open!;
        bool? isFit = IsFit(taken, open);
        string described = Describe(step, taken.Command.Payload);
        if (isFit != false)
        {
            _unreported.Add(taken.Index, described);
        }

        // A leader abandons a restore without a request, too.
        if (isFit == true && step.Verb != RestoreVerb.Abandon)
        {
            _counts.Settled(described);
        }

        if (step.Verb == RestoreVerb.Commit && open.Verified?.Parts != step.Number)
        {
            throw new ViolationException(Name, $"restore {open.Name} was committed at index {taken.Index} without verification");
        }

        if (step.Verb == RestoreVerb.Abandon && !_abandoned.Contains(open.Name)
            && open.LongestPause(world.Now) is var pause && pause < _patienceMin)
        {
            throw new ViolationException(Name, $"the leader dropped restore {open.Name} after a pause of only {pause.Rounded()}");
        }

        if (step.Verb == RestoreVerb.Verify && isFit != false && open.Verified?.Parts != step.Number)
        {
            open.Verified = (step.Number, taken.Index);
        }

        open.IsDoubtful |= isFit != true;
        open.Steps.Add(taken.Index);
        (open.IdleSince, open.DropBy) = (null, null);
        _open = step.Verb is RestoreVerb.Commit or RestoreVerb.Abandon ? null : open;
    }

    // Returns whether the state machine must accept a step that is in order; null if that is not known.
    private bool? IsFit(RestoreHistory.Step taken, Progress open)
    {
        RestoreVerb verb = taken.Command.Step.Verb;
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
            return taken.Command.Payload.Span.SequenceEqual("TallyMachine"u8);
        }

        ReadOnlyMemory<byte> written = taken.Written;
        if (!open.IsDoubtful && saves.Whole.Any(saved => verb == RestoreVerb.Write
            ? saved.AsSpan().StartsWith(written.Span)
            : saved.AsSpan().SequenceEqual(written.Span)))
        {
            return true;
        }

        bool hasWrongLength = saves.Whole.Any(saved => saved.Length != written.Length
            && saved.AsSpan().CommonPrefixLength(written.Span) == Math.Min(saved.Length, written.Length));
        return verb == RestoreVerb.Verify && hasWrongLength ? false : null;
    }

    // A server takes no snapshot during a restore, so it must drop one that has ended, or whose term has.
    private void RequireOpen(int server, in RaftStatus now)
    {
        LogIndex applied = now.Applied;
        if (applied == now.HandedOut && applied <= history.Last
            && history.Restores.Steps.LastOrDefault(step => step.Index <= applied) is { } last
            && (last.Command.Step.Verb is RestoreVerb.Commit or RestoreVerb.Abandon
                || last.Term != history.EntryAt(applied).Term))
        {
            throw new ViolationException(Name, $"server {server} keeps a restore that has ended before index {applied.Next}");
        }
    }

    private void JudgeRefusedCommit(in ReplyObservation refusal)
    {
        RestoreStep step = ((RestoreSnapshotRequest)refusal.Request).Step;
        (LogIndex floor, Term term) = _calls[refusal.Request];
        if (_open is { IsDoubtful: false, Verified: var (parts, index) } open && (open.Name, parts) == (step.Restore, step.Number)
            && index <= floor && index == open.Steps[^1] && term == open.Term && _newestTerm == open.Term)
        {
            throw new ViolationException(
                Name, $"server {refusal.Server} refused to commit restore {open.Name}, which is under way and verified");
        }
    }

    // A leader measures idle time from when it applied a step.
    private void Watch(Progress open, int leader, in RaftStatus status)
    {
        while (open.Seen < open.Steps.Count && open.Steps[open.Seen] <= status.HandedOut)
        {
            open.NoteSeen(world.Now);
        }

        // It can drop the restore only while it can propose.
        ulong waiting = status.LastIndex - LogIndex.Min(status.Applied, status.DurableIndex);
        bool isIdle = status.Applied >= open.Steps[^1] && status.TransferTarget.IsNone
            && waiting < (ulong)world.At(leader).Options.UncommittedEntriesMax;
        open.IdleSince = isIdle ? open.IdleSince ?? world.Now : null;
        open.DropBy ??= world.Now - open.IdleSince > _patienceMax ? status.LastIndex : null;
        if (open.DropBy <= history.Last && _newestTerm == open.Term)
        {
            throw new ViolationException(
                Name, $"server {leader} has not dropped restore {open.Name} after a pause of {_patienceMax}");
        }
    }

    // A restore that the log has not ended.
    private sealed class Progress(LogIndex name, Term term, Duration begunAt)
    {
        private Duration _seenAt = begunAt;
        private Duration _longestPause;

        public LogIndex Name { get; } = name;

        public Term Term { get; } = term;

        public List<LogIndex> Steps { get; } = [];

        /// <summary>How many of the steps the leader has applied.</summary>
        public int Seen { get; private set; }

        /// <summary>
        /// The latest number of parts that may have passed verification, and the index of its first verification.
        /// </summary>
        public (ulong Parts, LogIndex Index)? Verified { get; set; }

        /// <summary>Whether the state machine may have rejected a step.</summary>
        public bool IsDoubtful { get; set; }

        public Duration? IdleSince { get; set; }

        /// <summary>An index up to which the log must have a further step.</summary>
        public LogIndex? DropBy { get; set; }

        public Duration LongestPause(Duration now) => now - _seenAt > _longestPause ? now - _seenAt : _longestPause;

        public void NoteSeen(Duration now) => (_longestPause, _seenAt, Seen) = (LongestPause(now), now, Seen + 1);
    }
}
