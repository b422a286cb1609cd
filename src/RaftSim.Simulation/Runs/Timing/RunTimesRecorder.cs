using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Timing;

/// <summary>Measures <see cref="RunTimes"/> while a world runs. It never reports a violation.</summary>
internal sealed class RunTimesRecorder(IReadOnlyWorld world, SeedRun run) : IBuiltInChecker
{
    private readonly Duration[] _lastContact = new Duration[world.ServerCount];
    private Term _term;
    private Duration? _leaderLostAt;
    private LogIndex _committed;
    private Duration? _waitingSince;
    private int _firstPending;
    private bool _isEnded;

    // A story has periods without clients, so its unavailability also ends when no client waits any longer. Steady writers
    // whose request has failed count as waiting until the next commit.
    private Duration? _storyWaitSince;
    private (Duration Length, Duration Start) _storyStandstill;
    private bool _hasFailedWriter;
    private readonly Queue<SimRequest> _storyWrites = new();

    // Whether a steady writer's valid command was refused, as for its RequiredVersion, and none was acknowledged since. Other
    // entries, such as those of sessions, commit meanwhile.
    private bool _areCommandsRefused;

    /// <inheritdoc/>
    public string Name => "times";

    /// <inheritdoc/>
    public bool ObservesClones => false;

    /// <summary>The times measured so far.</summary>
    public RunTimes Times { get; } = new();

    /// <summary>A story's longest unavailability since the last commit, even if its clients have stopped.</summary>
    public Duration OpenStandstill
    {
        get => _storyWaitSince is { } since && world.Now - since > field ? world.Now - since : field;
        private set;
    }

    private (Duration Length, Duration Start) StoryStandstill =>
        _storyWaitSince is { } since && world.Now - since > _storyStandstill.Length
            ? (world.Now - since, since)
            : _storyStandstill;

    private bool HasSteadyWriters =>
        run.Driver.IsRunning && (run.Story.Workload?.IsSteady ?? run.Workload.HasSteadyWrites);

    // These clients want to write, but can send no request.
    private bool HaveClientsNoServer => HasSteadyWriters && !Array.Exists(world.Servers, static server => server.IsUp);

    /// <summary>Returns the times for a result. In a story, and after its workload, that is a copy with its standstill.</summary>
    public RunTimes Current() => run is { Injector: not null, Driver.HasRunForStory: false }
        ? Times
        : Times.WithStandstill(StoryStandstill.Length, StoryStandstill.Start);

    /// <summary>Must be called at each commit, and whenever a client may have begun or ceased to wait.</summary>
    public void UpdateWait(bool hasCommitted = false)
    {
        _storyStandstill = StoryStandstill;
        OpenStandstill = hasCommitted ? Duration.Zero : OpenStandstill;
        _areCommandsRefused &= HasSteadyWriters && run.Injector is null;
        Duration since = hasCommitted ? world.Now : _storyWaitSince ?? world.Now;
        bool isWaiting = run.Injector is null ? IsStoryWaiting(hasCommitted) : FirstPending() is not null;
        _storyWaitSince = !_isEnded && (isWaiting || _areCommandsRefused || HaveClientsNoServer) ? since : null;
    }

    /// <inheritdoc/>
    public void Received(int server, in Envelope envelope)
    {
        ref readonly RaftMessage message = ref envelope.Message.Raft;
        if (envelope.Message.Kind == ServerMessageKind.Raft
            && message.Kind is RaftMessageKind.Append or RaftMessageKind.Heartbeat
            && message.Term >= world.Servers[server].Status.Term)
        {
            _lastContact[server] = world.Now;
        }
    }

    /// <inheritdoc/>
    public void Stopped(int server)
    {
        RecordUnavailability();
        UpdateWait();
        if (world.Servers[server].Status.Role == RaftRole.Leader)
        {
            _lastContact[server] = world.Now;
        }
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        if (_isEnded)
        {
            return;
        }

        if (observation is { Before.Role: RaftRole.Leader, Now.Role: not RaftRole.Leader })
        {
            _lastContact[observation.Server] = world.Now;
        }

        if (observation.BecameLeader && observation.Now.Term > _term)
        {
            // An election after which nothing was committed does not end a failover.
            if (_term != Term.Zero)
            {
                _leaderLostAt ??= LastQuorumContact(observation);
            }

            _term = observation.Now.Term;
        }

        if (world.Committed > _committed)
        {
            RecordUnavailability();
            _committed = world.Committed;
            _waitingSince = FirstPending() is null ? null : world.Now;
            UpdateWait(hasCommitted: !_areCommandsRefused);
            RecordFailover(observation);
        }
    }

    /// <inheritdoc/>
    public void Requested(int server, ServerRequest request)
    {
        if (IsValidStoryWrite(server, request))
        {
            _storyWrites.Enqueue(world.Requests[^1]);
            UpdateWait();
        }

        if (_isEnded || request is not ProposeRequest)
        {
            return;
        }

        UpdateWait();

        // If no other client is still waiting, a new unavailability period starts.
        ServerRequest? first = FirstPending();
        if (_waitingSince is null || first is null || ReferenceEquals(first, request))
        {
            _waitingSince = world.Now;
        }
    }

    /// <inheritdoc/>
    public void Replied(in ReplyObservation observation)
    {
        if (observation.Request is ProposeRequest or OpenSessionRequest)
        {
            bool endsRefusals = _areCommandsRefused && observation is { Request: ProposeRequest, Reply: CommandReply }
                && IsFromClient(observation.Request);
            bool isRefusal = observation.Reply is ErrorReply { Reason: ReasonCode.CommandRefused }
                && IsValidStoryWrite(observation.Server, observation.Request) && IsFromClient(observation.Request);
            _areCommandsRefused = isRefusal || (_areCommandsRefused && !endsRefusals);
            UpdateWait(hasCommitted: endsRefusals);
        }

        // An available cluster may reject a key.
        bool isKeyedError = observation is { Request: ProposeRequest { Key: not null }, Reply: ErrorReply };
        if (_isEnded || observation.Request is not ProposeRequest || isKeyedError)
        {
            return;
        }

        if (observation.Reply is CommandReply)
        {
            Times.Commands.Add(world.Now - observation.AskedAt);
        }
        else
        {
            RecordUnavailability();
        }
    }

    /// <summary>Ends the measurement.</summary>
    public void End()
    {
        RecordUnavailability();
        _isEnded = true;
        UpdateWait();
    }

    private void RecordFailover(in ServerObservation observation)
    {
        ref readonly RaftStatus now = ref observation.Now;
        if (_leaderLostAt is { } lostAt && now.Term == _term && observation.Log.TermAt(now.Commit) == _term)
        {
            Times.Failovers.Add(world.Now - lostAt);
            _leaderLostAt = null;
        }
    }

    private void RecordUnavailability()
    {
        if (!_isEnded && _waitingSince is { } since)
        {
            Times.RecordUnavailability(world.Now - since);
        }
    }

    private bool IsFromClient(ServerRequest request) =>
        world.Requests.Last(sent => ReferenceEquals(sent.Request, request)).IsFromClient;

    // The newest version may have retired a command that a server's older one accepts.
    private bool IsValidStoryWrite(int server, ServerRequest request)
    {
        return run.Injector is null
            && (request is OpenSessionRequest || Accepts(world.Validator) || Accepts(world.At(server).Apply?.Machine));

        bool Accepts(IStateMachine? machine) =>
            machine is not null && request is ProposeRequest propose && CommandValidation.Accepts(machine, propose.Payload);
    }

    private bool IsStoryWaiting(bool hasCommitted)
    {
        while (_storyWrites.TryPeek(out SimRequest? oldest) && oldest.IsOver)
        {
            _storyWrites.Dequeue();
            bool endedBeforeCommit = oldest.AnsweredAt < _storyWaitSince;
            _hasFailedWriter |= oldest is { IsFromClient: true, Reply: null or ErrorReply } && !endedBeforeCommit;
        }

        _hasFailedWriter &= HasSteadyWriters && !hasCommitted;
        return _storyWrites.Count > 0 || _hasFailedWriter;
    }

    // Returns the first command that a client is still waiting for.
    private ServerRequest? FirstPending()
    {
        IReadOnlyList<SimRequest> requests = world.Requests;
        while (_firstPending < requests.Count && !IsPendingCommand(requests[_firstPending]))
        {
            _firstPending++;
        }

        return _firstPending < requests.Count ? requests[_firstPending].Request : null;
    }

    private bool IsPendingCommand(SimRequest sent) =>
        !sent.IsOver && sent.Request is ProposeRequest && !world.IsClone(sent.Server);

    // Returns the last time at which a majority of the voters had heard from a leader.
    private Duration LastQuorumContact(in ServerObservation elected)
    {
        List<Duration> contacts = [];
        foreach (ConfiguredServer voter in elected.Now.Configuration.Servers)
        {
            if (voter.Suffrage == Suffrage.Voter)
            {
                contacts.Add(LastContactOf(voter.Id, elected.Server));
            }
        }

        contacts.Sort();
        return contacts.Count == 0 ? world.Now : contacts[(contacts.Count - 1) / 2];
    }

    private Duration LastContactOf(ServerId id, int elected)
    {
        foreach (SimServer server in world.Servers)
        {
            if (server.Status.Self == id)
            {
                return server.Number != elected && IsLeading(server) ? world.Now : _lastContact[server.Number];
            }
        }

        return Duration.Zero;
    }

    private static bool IsLeading(SimServer server) => server.IsObserved && server.Status.Role == RaftRole.Leader;
}
