namespace RaftSim.Simulation.Recording;

/// <summary>
/// A server's state in its timeline row. The page's scripts depend on the values; the first four equal the Raft roles.
/// </summary>
internal enum RowState : byte
{
    Follower = 0,
    PreCandidate = 1,
    Candidate = 2,
    Leader = 3,

    /// <summary>The process is running and reading its disk.</summary>
    Starting = 4,
    Down = 5,

    /// <summary>The server has not been provisioned yet.</summary>
    NotProvisioned = 6,

    /// <summary>The server was permanently removed.</summary>
    Removed = 7,
}

/// <summary>The state of a server from this time on.</summary>
internal readonly record struct RowChange(long Time, int Server, RowState State)
{
    public Term Term { get; init; }

    public LogIndex Commit { get; init; }

    public LogIndex Last { get; init; }

    public Term LastTerm { get; init; }

    public LogIndex Durable { get; init; }

    /// <summary>The number of the server's known leader; negative for none.</summary>
    public int Leader { get; init; } = -1;

    /// <summary>The number of the server that it voted for in its term; negative for no vote.</summary>
    public int Vote { get; init; } = -1;
}

/// <summary>A process pause of a server.</summary>
internal sealed class RecordedPause(long time, int server)
{
    public long Time { get; } = time;

    public int Server { get; } = server;

    public long Until { get; set; }
}

/// <summary>A fault drawn from the seed, from its injection to its last consequence.</summary>
internal sealed class RecordedFault(Decision decision, long time)
{
    // A request storm gets no annotation per request: the page shows the requests themselves.
    private const int AnnotationsMax = 60;

    private int _annotations;

    public Decision Decision { get; } = decision;

    public long Time { get; } = time;

    public long End { get; private set; } = time;

    /// <summary>The fault's index in the JSON output.</summary>
    public int Index { get; set; } = -1;

    /// <summary>Counts one more annotation and extends the fault to now; false when the maximum is exceeded.</summary>
    public bool TryAnnotate(long now)
    {
        End = now;
        return ++_annotations <= AnnotationsMax;
    }
}

/// <summary>The source of an annotation. The page's scripts depend on the values.</summary>
internal enum AnnotationKind : byte
{
    /// <summary>A fault, or something else that happens to the whole world.</summary>
    World = 0,

    /// <summary>An event that a server reports to its operator.</summary>
    Server = 1,

    /// <summary>A line of the scenario. It has the user's names for servers; all other texts have the simulator's.</summary>
    ScenarioStep = 2,
}

/// <summary>An event that the page shows as text.</summary>
internal sealed record Annotation(long Time, AnnotationKind Kind, string Text)
{
    /// <summary>The number of the server that reports it; negative for none.</summary>
    public int Server { get; init; } = -1;

    /// <summary>The fault that caused it, if any.</summary>
    public RecordedFault? Fault { get; init; }
}

/// <summary>Maps self-assigned server IDs to server numbers.</summary>
internal sealed class ServerNumbers
{
    private readonly Lookup<ServerId, int> _numbers = new();

    public void Register(ServerId id, int server) => _numbers[id] = server;

    /// <summary>Finds the number of the server with an id; negative if no server has it.</summary>
    public int NumberOf(ServerId id) => !id.IsNone && _numbers.TryFind(id, out int number) ? number : -1;
}
