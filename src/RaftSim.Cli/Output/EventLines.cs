using System.Globalization;
using RaftSim.Server;
using Spectre.Console;

namespace RaftSim.Cli.Output;

/// <summary>
/// Prints each significant event on one line: time, server and message. An event that several servers report is printed once.
/// Events are buffered until <see cref="Begin"/>. Thread-safe.
/// </summary>
internal sealed class EventLines(Terminal terminal)
{
    // How many distinct events are kept for deduplication across servers.
    private const int RememberedMax = 512;

    private readonly Lock _printing = new();
    private readonly Dictionary<(ServerEventKind Kind, string Text), HashSet<string>> _saidBy = [];
    private readonly Queue<(ServerEventKind Kind, string Text)> _remembered = new();
    private List<(DateTimeOffset Time, string Server, ServerEvent Event)>? _early = [];

    /// <summary>Flushes the buffered events. Later events are printed immediately.</summary>
    public void Begin()
    {
        lock (_printing)
        {
            foreach ((DateTimeOffset time, string server, ServerEvent raised) in _early ?? [])
            {
                Print(time, server, raised);
            }

            _early = null;
        }
    }

    /// <summary>Adds an event of a server.</summary>
    public void Add(string server, in ServerEvent raised)
    {
        if (!Matters(raised))
        {
            return;
        }

        DateTimeOffset now = terminal.Time.GetLocalNow();
        lock (_printing)
        {
            if (!IsNews(server, raised))
            {
                return;
            }

            if (_early is not null)
            {
                _early.Add((now, server, raised));
                return;
            }

            Print(now, server, raised);
        }
    }

    /// <summary>Prints a user action on a server.</summary>
    public void Add(string server, string text) => Say(server, text, "bold");

    /// <summary>Prints why an action failed.</summary>
    public void Fail(string server, string text) => Say(server, text, "red");

    private void Say(string server, string text, string style)
    {
        lock (_printing)
        {
            Print(terminal.Time.GetLocalNow(), server, text, style);
        }
    }

    // Filters out transitions to follower, which would obscure the elections.
    private static bool Matters(in ServerEvent raised) =>
        raised.Kind is not (ServerEventKind.None or ServerEventKind.Started or ServerEventKind.Fatal)
        && (raised.Kind != ServerEventKind.RoleChanged || raised.Code.Action != EventAction.Follow);

    // An event is new if no server has reported it yet, or if the same server reports it again, which means that it recurred.
    private bool IsNews(string server, in ServerEvent raised)
    {
        (ServerEventKind, string) key = (raised.Kind, raised.Text);
        if (!_saidBy.TryGetValue(key, out HashSet<string>? servers))
        {
            if (_remembered.Count >= RememberedMax)
            {
                _saidBy.Remove(_remembered.Dequeue());
            }

            _remembered.Enqueue(key);
            _saidBy.Add(key, [server]);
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

    private void Print(DateTimeOffset at, string server, string said, string style)
    {
        string time = at.ToString("HH:mm:ss.fff", CultureInfo.InvariantCulture);
        string text = said.ReplaceLineEndings(" ");
        if (terminal.Display is { } display)
        {
            display.MarkupLine(
                $"[grey]{time}[/]  [bold]{Markup.Escape(server)}[/]  [{style}]{Markup.Escape(text)}[/]");
        }
        else
        {
            terminal.Out.WriteLine($"{time}  {server}  {text}");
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
