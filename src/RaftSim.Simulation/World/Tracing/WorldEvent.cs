namespace RaftSim.Simulation;

/// <summary>The events that a what-if report treats specially.</summary>
internal enum WorldEventKind
{
    Other,
    ScenarioStep,
    Started,
    StopRequested,
    Stopped,
    RequestReceived,
}

/// <summary>An external event, such as a fault. Its texts name servers by number, such as s0.</summary>
/// <param name="Text">The line of the trace.</param>
/// <param name="Summary">The wording in a what-if report, which puts the name of <paramref name="Server"/> before it.</param>
/// <param name="Server">The server, if the event is about a single one.</param>
/// <param name="Kind">The kind.</param>
internal readonly record struct WorldEvent(
    string Text, string Summary, int? Server = null, WorldEventKind Kind = WorldEventKind.Other)
{
    public static WorldEvent Of(string text, WorldEventKind kind = WorldEventKind.Other) => new(text, text, Kind: kind);

    public static WorldEvent OfServer(int server, string action, string? summary = null) =>
        new($"s{server} {action}", summary ?? action, server);

    public static WorldEvent OfNetwork(string text) => new(text, $"the {text}");

    public static WorldEvent OfLink(int from, int to, string change) =>
        new($"link s{from}>s{to} {change}", $"the link from s{from} to s{to} {change}");

    public static WorldEvent Started(int server) => OfServer(server, "starts") with { Kind = WorldEventKind.Started };

    public static WorldEvent StopRequested(int server) =>
        OfServer(server, "is asked to stop", summary: "stops") with { Kind = WorldEventKind.StopRequested };

    public static WorldEvent Stopped(int server) => OfServer(server, "stops") with { Kind = WorldEventKind.Stopped };

    public static WorldEvent Killed(int server) => OfServer(server, "is killed");

    public static WorldEvent Crashed(int server) => OfServer(server, "crashes");

    public static WorldEvent Crashed(int server, SimDiskCrash loss) =>
        OfServer(server, $"crashes; unsynced data: {loss}", summary: "crashes");

    public static WorldEvent RequestReceived(int server, string request) =>
        OfServer(server, $"receives request {request}") with { Kind = WorldEventKind.RequestReceived };

    public static WorldEvent LinkCut(int one, int other) =>
        new($"s{one} and s{other} cannot reach each other", $"the link between s{one} and s{other} is cut");

    public static WorldEvent LinkHealed(int one, int other) =>
        new($"s{one} and s{other} can reach each other again", $"the link between s{one} and s{other} works again");

    public static WorldEvent Partitioned(ReadOnlySpan<int> side)
    {
        string[] names = Array.ConvertAll(side.ToArray(), static server => $"s{server}");
        return new(
            $"network splits: {string.Join(' ', names)} on one side",
            $"the network splits, with {NameList.Join(names)} on one side");
    }
}
