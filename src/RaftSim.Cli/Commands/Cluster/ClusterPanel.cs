using System.Globalization;
using RaftSim.Autopilot;
using RaftSim.Http.Control;
using RaftSim.Runtime;
using Spectre.Console;
using Spectre.Console.Rendering;

namespace RaftSim.Cli.Commands;

/// <summary>Binds a key to an action on the selected server.</summary>
internal readonly record struct KeyBinding(char Key, ControlAction Action, string Label);

/// <summary>One server as the terminal shows it.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Http">Its HTTP address.</param>
/// <param name="State">Whether it is running, stopped, paused or isolated.</param>
/// <param name="Role">Its Raft role according to the leader; <see langword="null"/> if it has none.</param>
/// <param name="Details">The reason for its health status, and autopilot's plan for it.</param>
/// <param name="IsHealthy">Whether autopilot counts it as healthy.</param>
internal sealed record ServerRow(
    string Name, string Http, LocalServerState State, RaftState? Role, string Details, bool IsHealthy)
{
    /// <summary>The key bindings that apply in its current state.</summary>
    public IReadOnlyList<KeyBinding> Keys => State switch
    {
        LocalServerState.Stopped => [new('s', ControlAction.Start, "start")],
        LocalServerState.Paused => [new('k', ControlAction.Kill, "kill"), new('p', ControlAction.Resume, "resume")],
        LocalServerState.CutOff => [new('k', ControlAction.Kill, "kill"), new('c', ControlAction.Reconnect, "reconnect")],
        _ =>
        [
            new('k', ControlAction.Kill, "kill"),
            new('p', ControlAction.Pause, "pause"),
            new('c', ControlAction.Partition, "cut off"),
            .. Role == RaftState.Voter ? new[] { new KeyBinding('l', ControlAction.TransferLeadership, "lead") } : [],
        ],
    };

    /// <summary>A short label for its state or role.</summary>
    public string StateLabel => (State, Role) switch
    {
        (LocalServerState.Stopped, _) => "stopped",
        (LocalServerState.Paused, _) => "paused",
        (LocalServerState.CutOff, _) => "cut off",
        (_, RaftState.Leader) => "leader",
        (_, RaftState.Voter) => "voter",
        (_, null) => "running",
        _ => "non-voter",
    };
}

/// <summary>The panel that <c>raftsim cluster</c> shows below the event log: the servers and the key help.</summary>
/// <param name="Servers">The servers.</param>
/// <param name="Selected">The index of the selected server.</param>
/// <param name="CanAdd">Whether another server can be added.</param>
/// <param name="Notice">Why the last key press had no effect; empty if it had one.</param>
internal sealed record ClusterPanel(IReadOnlyList<ServerRow> Servers, int Selected, bool CanAdd, string Notice)
{
    private static readonly Style _plain = Style.Plain;
    private static readonly Style _dim = new(Color.Grey);
    private static readonly Style _key = new(decoration: Decoration.Bold);

    /// <summary>
    /// Reads the state of every server.
    /// </summary>
    /// <param name="control">The servers.</param>
    /// <param name="explanation">The explanation from the leader's autopilot; <see langword="null"/> without a leader.</param>
    public static IReadOnlyList<ServerRow> RowsOf(ClusterControl control, AutopilotExplanation? explanation) =>
    [
        .. control.Servers.Select(server =>
        {
            ServerExplanation? explained = explanation?.Servers.FirstOrDefault(explained => explained.Id == server.Status.Id);
            string text = (explanation, explained) switch
            {
                (null, _) => "no leader",
                (_, null) when explanation.Servers.Count == 0 => explanation.Problem,
                (_, null) => server.State == LocalServerState.Stopped ? "not a member" : "waiting to be admitted",
                _ => DetailsOf(explained),
            };
            return new ServerRow(
                server.Name, control.HttpAddressOf(server), server.State, explained?.State, text,
                    explained?.Health.Healthy == true);
        }),
    ];

    /// <summary>Renders the panel.</summary>
    public IReadOnlyList<IReadOnlyList<Segment>> Lines()
    {
        Segment[] notice = [new(Notice, new Style(Color.Yellow))];
        return Notice.Length > 0 ? [.. Servers.Select(Line), notice, HelpLine()] : [.. Servers.Select(Line), HelpLine()];
    }

    private static string DetailsOf(ServerExplanation explained) => explained switch
    {
        { Health.Healthy: false, Outlook: ServerExplanation.NothingToDo } => explained.HealthReason,
        { Health.Healthy: false } => $"{explained.HealthReason}; {explained.Outlook}",
        { Outlook: ServerExplanation.NothingToDo } => "healthy",
        _ => explained.Outlook,
    };

    private Segment[] Line(ServerRow server, int position)
    {
        bool isSelected = position == Selected;
        Style state = (server.State, server.Role) switch
        {
            (LocalServerState.Stopped, _) => new Style(Color.Red),
            (LocalServerState.Running, RaftState.Leader) => new Style(Color.Green),
            (LocalServerState.Running, _) => _plain,
            _ => new Style(Color.Yellow),
        };
        return
        [
            new(isSelected ? "> " : "  ", _key),
            new(server.Name, isSelected ? _key : _plain),
            new($"  {server.StateLabel,-9}", state),
            new($"  {server.Http,-15}  ", _dim),
            new(server.Details, server.IsHealthy ? _plain : new Style(Color.Yellow)),
        ];
    }

    private Segment[] HelpLine()
    {
        List<Segment> help = [new($"{Servers[Selected].Name}: ", _key)];
        foreach (KeyBinding key in Servers[Selected].Keys)
        {
            Add($"{key.Key}", key.Label);
        }

        help.Add(new("| ", _dim));
        if (Servers.Count > 1)
        {
            Add(string.Create(CultureInfo.InvariantCulture, $"1-{Servers.Count}"), "select");
        }

        if (CanAdd)
        {
            Add("a", "add");
        }

        Add("Ctrl+C", "stop all");
        return [.. help];

        void Add(string key, string label)
        {
            help.Add(new(key, _key));
            help.Add(new($" {label}  ", _dim));
        }
    }
}
