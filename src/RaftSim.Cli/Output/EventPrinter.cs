using System.Globalization;
using RaftSim.Server;
using Spectre.Console;

namespace RaftSim.Cli.Output;

/// <summary>
/// Prints each significant event on one line: time, server and message. An event that several servers report is printed once.
/// Events are buffered until <see cref="Begin"/>. Thread-safe.
/// </summary>
internal sealed class EventPrinter(Terminal terminal)
{
    // How many distinct events are kept for deduplication across servers.
    private const int RecentEventsMax = 512;

    private readonly Lock _gate = new();
    private readonly Dictionary<(ServerEventKind Kind, string Text), HashSet<string>> _reportedBy = [];
    private readonly Queue<(ServerEventKind Kind, string Text)> _recent = new();
    private List<(DateTimeOffset Time, string Server, ServerEvent Event)>? _buffered = [];

    /// <summary>Flushes the buffered events. Later events are printed immediately.</summary>
    public void Begin()
    {
        lock (_gate)
        {
            foreach ((DateTimeOffset time, string server, ServerEvent raised) in _buffered ?? [])
            {
                Print(time, server, raised);
            }

            _buffered = null;
        }
    }

    /// <summary>Adds an event of a server.</summary>
    public void Add(string server, in ServerEvent raised)
    {
        if (!IsRelevant(raised))
        {
            return;
        }

        DateTimeOffset now = terminal.Time.GetLocalNow();
        lock (_gate)
        {
            if (!TryRecordAsNew(server, raised))
            {
                return;
            }

            if (_buffered is not null)
            {
                _buffered.Add((now, server, raised));
                return;
            }

            Print(now, server, raised);
        }
    }

    /// <summary>Prints a user action on a server.</summary>
    public void Add(string server, string text) => PrintMessage(server, text, "bold");

    /// <summary>Prints why an action failed.</summary>
    public void AddError(string server, string text) => PrintMessage(server, text, "red");

    private void PrintMessage(string server, string text, string style)
    {
        lock (_gate)
        {
            Print(terminal.Time.GetLocalNow(), server, text, style);
        }
    }

    // Filters out transitions to follower, which would obscure the elections.
    private static bool IsRelevant(in ServerEvent raised) =>
        raised.Kind is not (ServerEventKind.None or ServerEventKind.Started or ServerEventKind.Fatal)
        && (raised.Kind != ServerEventKind.RoleChanged || raised.Code.Action != EventAction.Follow);

    // An event is new if no server has reported it yet, or if the same server reports it again, which means that it recurred.
    private bool TryRecordAsNew(string server, in ServerEvent raised)
    {
        (ServerEventKind, string) key = (raised.Kind, raised.Text);
        if (!_reportedBy.TryGetValue(key, out HashSet<string>? servers))
        {
            if (_recent.Count >= RecentEventsMax)
            {
                _reportedBy.Remove(_recent.Dequeue());
            }

            _recent.Enqueue(key);
            _reportedBy.Add(key, [with(StringComparer.Ordinal), server]);
            return true;
        }

        if (servers.Add(server))
        {
            return false;
        }

        servers.Clear();
        servers.Add(server);
        return true;
    }

    private void Print(DateTimeOffset at, string server, in ServerEvent raised) =>
        Print(at, server, raised.Text, ColourOf(raised));

    private void Print(DateTimeOffset at, string server, string message, string style)
    {
        string time = at.ToString("HH:mm:ss.fff", CultureInfo.InvariantCulture);
        string name = PlainText.EscapeCell(server);
        string text = PlainText.EscapeCell(message.ReplaceLineEndings(" "));
        if (terminal.Display is { } display)
        {
            display.MarkupLine(
                $"[grey]{time}[/]  [bold]{Markup.Escape(name)}[/]  [{style}]{Markup.Escape(text)}[/]");
        }
        else
        {
            terminal.Out.WriteLine($"{time}  {name}  {text}");
        }
    }

    private static string ColourOf(in ServerEvent raised) => raised.Kind switch
    {
        ServerEventKind.RoleChanged or ServerEventKind.ClusterFormed or ServerEventKind.ClusterJoined => "green",
        ServerEventKind.HealthChanged => "yellow",
        ServerEventKind.Refused => "red",
        ServerEventKind.Autopilot or ServerEventKind.Membership => "aqua",
        _ => "default",
    };
}
