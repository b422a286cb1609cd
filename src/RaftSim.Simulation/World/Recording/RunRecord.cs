using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Recording;

namespace RaftSim.Simulation;

/// <summary>
/// Records a world's run for the HTML timeline page: <see cref="SimWorld.Record"/>. The record contains roles, messages and
/// their outcomes, faults, requests and server events. Recording does not affect the run. If the page would be too large, the
/// oldest events are dropped.
/// </summary>
public sealed class RunRecord
{
    /// <summary>The default for the approximate maximum size of a page, in bytes: 50 MB.</summary>
    public const long BytesMaxDefault = 50_000_000;

    // The approximate size of each item in the page. Message strings mostly repeat, and each is stored once.
    private const int MessageBytes = 50;
    private const int ChangeBytes = 44;
    private const int AnnotationBytes = 24;
    private const int RequestBytes = 44;

    // Whenever the record exceeds its size limit, the oldest 1/DropDivisor of it is dropped.
    private const int DropDivisor = 8;

    private readonly long _bytesMax;
    private World? _world;
    private long _bytes;

    /// <summary>Creates an empty record.</summary>
    /// <param name="bytesMax">
    /// The approximate maximum size of the page, in bytes, excluding the HTML template. Must be positive.
    /// </param>
    public RunRecord(long bytesMax = BytesMaxDefault)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(bytesMax, 1);
        _bytesMax = bytesMax;
        Messages = new RecordedMessages(this);
    }

    /// <summary>The start of the retained window, relative to the start of the world; zero if nothing was dropped.</summary>
    public Duration KeptFrom { get; private set; }

    /// <summary>
    /// The result that the page shows, if it has more detail than the world's. Default: <see cref="SimWorld.Result"/>.
    /// </summary>
    public SimulationResult? Result { get; set; }

    /// <summary>Whether the run is complete. False if it was cancelled, which the page then indicates. Default: true.</summary>
    public bool IsWhole { get; set; } = true;

    internal RecordedMessages Messages { get; }

    internal TimeSeries<RowChange> Changes { get; } = new(change => change.Time);

    internal TimeSeries<RecordedPause> Pauses { get; } = new(pause => pause.Until);

    internal TimeSeries<RecordedFault> Faults { get; } = new(fault => fault.End);

    internal TimeSeries<Annotation> Annotations { get; } = new(annotation => annotation.Time);

    /// <summary>The server IDs observed so far, with their server numbers.</summary>
    internal ServerNumbers Numbers { get; } = new();

    internal TimeSeries<SimRequest> Requests { get; } = new(request => request.AskedAt.Nanos);

    internal RecordedCluster Cluster { get; } = new();

    /// <summary>The status of each server at the start of the retained window.</summary>
    internal RowChange[] InitialRows { get; private set; } = [];

    /// <summary>When all faults were healed; null if they were not.</summary>
    internal long? SettledAt { get; private set; }

    /// <summary>The time of the world that the page shows as 0.</summary>
    internal Duration Origin { get; private set; }

    /// <summary>The names that the page shows for the servers, by number; empty for the simulator's own.</summary>
    internal IReadOnlyList<string> Names { get; private set; } = [];

    internal World World =>
        _world ?? throw new InvalidOperationException("the record has no world: set SimWorld.Record first");

    internal long Now => World.Timeline.Now;

    /// <summary>
    /// Writes the page as a single self-contained HTML file. Throws <see cref="InvalidOperationException"/> if the
    /// record belongs to no world.
    /// </summary>
    public void WriteHtml(TextWriter writer)
    {
        ArgumentNullException.ThrowIfNull(writer);
        PageWriter.Write(this, writer);
    }

    /// <summary>
    /// Writes the content of the page as JSON alone; throws in the same cases as <see cref="WriteHtml"/>.
    /// </summary>
    public void WriteJson(TextWriter writer)
    {
        ArgumentNullException.ThrowIfNull(writer);
        RecordWriter.Write(this, writer);
    }

    /// <summary>Assigns the record to a world.</summary>
    internal void Begin(World world)
    {
        if (_world is not null && _world != world)
        {
            throw new InvalidOperationException("a record can belong to only one world");
        }

        _world = world;
        InitialRows = [.. Enumerable.Range(0, world.SlotCount).Select(CurrentState)];
        KeptFrom = new Duration(Now);
    }

    /// <summary>Makes the page of a finished run use the names and the clock of its report, and drops what came before.</summary>
    internal void MatchReport(IReadOnlyList<string> names, Duration startedAt)
    {
        Names = names;
        Origin = startedAt;
        DropBefore(Math.Max(startedAt.Nanos, KeptFrom.Nanos));
    }

    internal void RecordChange(in ServerObservation observation)
    {
        Numbers.Register(observation.Now.Self, observation.Server);
        Add(RowOf(observation.Server, observation.Now));
    }

    /// <summary>
    /// Records a step of a running server. This captures the cluster-level changes that the server's row omits.
    /// </summary>
    internal void RecordStep(SimServer server)
    {
        if (server.Node is { Raft.Status: var status, AutopilotState: var state })
        {
            AddSize(Cluster.RecordStep(Now, server.Number, status, state, Numbers));
        }
    }

    /// <summary>Adds a timeline row for a cloned server (a copy of a server's data) to the initial rows.</summary>
    internal void AddClone(int clone) =>
        InitialRows = [.. InitialRows, new RowChange(KeptFrom.Nanos, clone, RowState.NotProvisioned)];

    /// <summary>Records that a server starts, stops, or is permanently removed.</summary>
    internal void RecordState(int server, RowState state)
    {
        EndPauses(server);
        Add(new RowChange(Now, server, state));
        AddSize(Cluster.RecordNotLeading(Now, server));
    }

    internal void RecordPause(int server, long until)
    {
        Pauses.Add(new RecordedPause(Now, server) { Until = until });
        AddSize(AnnotationBytes);
    }

    /// <summary>Ends a server's active pauses early, because the server stops or fault injection ends.</summary>
    internal void EndPauses(int server)
    {
        foreach (RecordedPause pause in Pauses)
        {
            if (pause.Server == server && pause.Until > Now)
            {
                pause.Until = Now;
            }
        }
    }

    /// <summary>Records a decision of the seed that is about to take effect.</summary>
    internal void RecordDecision(Decision decision)
    {
        if (decision.Kind is DecisionKind.Strike or DecisionKind.Blow)
        {
            Faults.Add(new RecordedFault(decision, Now));
            AddSize(AnnotationBytes);
        }
    }

    /// <summary>
    /// Records an event that happens to the world; <paramref name="cause"/> is the decision that led to it, if any.
    /// </summary>
    internal void RecordWorldEvent(WorldEvent raised, Decision? cause)
    {
        if (cause is { Kind: DecisionKind.Request })
        {
            // The request itself is recorded already.
            return;
        }

        RecordedFault? fault = cause is { } decision ? Faults.LastOrNull(one => one.Decision == decision) : null;
        if (fault is null || fault.TryAnnotate(Now))
        {
            AnnotationKind kind = raised.Kind == WorldEventKind.ScenarioStep ? AnnotationKind.ScenarioStep : AnnotationKind.World;
            Add(new Annotation(Now, kind, raised.Text) { Fault = fault });
        }
    }

    internal void RecordServerEvent(int server, in ServerEvent raised) =>
        Add(new Annotation(Now, AnnotationKind.Server, $"{raised.Kind}: {raised.Text}") { Server = server });

    internal void RecordRequest(SimRequest request)
    {
        Requests.Add(request);
        AddSize(RequestBytes);
    }

    internal void RecordSettled() => SettledAt ??= Now;

    /// <summary>Counts the size of a message that was recorded.</summary>
    internal void AddMessageSize() => AddSize(MessageBytes);

    private RowChange CurrentState(int server)
    {
        SimServer simServer = World.At(server);
        RowState down = simServer.Presence switch
        {
            Presence.NotYetAdded => RowState.NotProvisioned,
            Presence.Removed => RowState.Removed,
            _ => RowState.Down,
        };
        if (!simServer.IsUp)
        {
            return new RowChange(Now, server, down);
        }

        return simServer.IsObserved
            ? RowOf(server, simServer.Status)
            : new RowChange(Now, server, RowState.Starting);
    }

    private RowChange RowOf(int server, in RaftStatus status) => new(Now, server, (RowState)(byte)status.Role)
    {
        Term = status.Term,
        Commit = status.Commit,
        Last = status.LastIndex,
        LastTerm = status.LastTerm,
        Durable = status.DurableIndex,
        Leader = Numbers.NumberOf(status.Leader),
        Vote = Numbers.NumberOf(status.Vote),
    };

    private void Add(in RowChange change)
    {
        Changes.Add(change);
        AddSize(ChangeBytes);
    }

    private void Add(Annotation annotation)
    {
        Annotations.Add(annotation);
        AddSize(AnnotationBytes + annotation.Text.Length);
    }

    private void AddSize(int bytes)
    {
        _bytes += bytes;
        if (_bytes > _bytesMax)
        {
            DropOldest();
        }
    }

    // Picks a cutoff time from the oldest part of the messages or row changes, whichever are more, and drops all earlier
    // items.
    private void DropOldest()
    {
        long time = Messages.Items.Count > Changes.Count
            ? Messages.Items.TimeAt(Messages.Items.Count / DropDivisor)
            : Changes.TimeAt(Changes.Count / DropDivisor);
        DropBefore(Math.Max(time, KeptFrom.Nanos + 1));
    }

    private void DropBefore(long time)
    {
        KeptFrom = new Duration(time);
        Messages.Items.DropBefore(time, _ => _bytes -= MessageBytes);
        Changes.DropBefore(time, change =>
        {
            InitialRows[change.Server] = change;
            _bytes -= ChangeBytes;
        });
        _bytes -= Cluster.DropBefore(time);
        Annotations.DropBefore(time, annotation => _bytes -= AnnotationBytes + annotation.Text.Length);
        Pauses.DropBefore(time, _ => _bytes -= AnnotationBytes);
        Faults.DropBefore(time, _ => _bytes -= AnnotationBytes);
        Requests.DropBefore(time, _ => _bytes -= RequestBytes);
    }
}
