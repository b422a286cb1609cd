using System.Threading.Channels;
using RaftSim.Autopilot;
using RaftSim.Cli.Output;
using RaftSim.Http.Control;
using RaftSim.Runtime;
using RaftSim.Server;
using Spectre.Console;

namespace RaftSim.Cli.Commands;

/// <summary>
/// The interactive console of <c>raftsim cluster</c>: shows every server below the event log, and executes key commands.
/// </summary>
internal sealed class ClusterConsole : IAsyncDisposable
{
    // Health and autopilot's plans change without raising an event, so they are polled.
    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan _queryTimeout = TimeSpan.FromSeconds(1);

    private readonly ClusterRun _run;
    private readonly PinnedLines _lines;
    private readonly TimeProvider _time;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Channel<bool> _changes = Channel.CreateBounded<bool>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });
    private readonly IDisposable _subscription;
    private readonly ITimer _timer;
    private readonly Task _loops;
    private readonly Lock _renderLock = new();
    private AutopilotExplanation? _explanation;
    private int _selected;
    private string _notice = "";

    /// <summary>Starts the refresh loop and the key reader.</summary>
    public ClusterConsole(ClusterRun run, IAnsiConsole display, Terminal terminal)
    {
        _run = run;
        _time = terminal.Time;
        _lines = new PinnedLines(display, terminal.ForegroundPeriod);
        _subscription = run.Cluster.Subscribe((_, _) => _changes.Writer.TryWrite(true));
        _timer = _time.CreateTimer(_ => _changes.Writer.TryWrite(true), null, TimeSpan.Zero, _pollInterval);

        // Type-ahead is discarded first, so that no key is lost once its binding is shown.
        _loops = Task.WhenAll(ReadKeysAsync(terminal.ReadKeys!()), RefreshLoopAsync());
    }

    /// <summary>Stops both loops and restores the terminal.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        _subscription.Dispose();
        await _timer.DisposeAsync();
        try
        {
            await _loops;
        }
        catch (OperationCanceledException)
        {
            // Expected: the loops were just cancelled.
        }
        finally
        {
            _lines.Dispose();
            _stopping.Dispose();
        }
    }

    private async Task RefreshLoopAsync()
    {
        await foreach (bool _ in _changes.Reader.ReadAllAsync(_stopping.Token))
        {
            _explanation = await QueryExplanationAsync();
            Render();
        }
    }

    private async Task<AutopilotExplanation?> QueryExplanationAsync()
    {
        if (_run.Cluster.Leader is not { } leader)
        {
            return null;
        }

        // The leader may be paused and never respond, so the query needs a timeout.
        using CancellationTokenSource timeout = new(_queryTimeout, _time);
        using CancellationTokenSource linked = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, _stopping.Token);
        try
        {
            ServerReply reply = await leader.RequestAsync(new GetAutopilotExplanationRequest(), linked.Token);
            return (reply as AutopilotExplanationReply)?.Explanation;
        }
        catch (OperationCanceledException) when (!_stopping.IsCancellationRequested)
        {
            return null;
        }
    }

    private async Task ReadKeysAsync(ChannelReader<char> keys)
    {
        await foreach (char key in keys.ReadAllAsync(_stopping.Token))
        {
            _notice = "";
            HandleKey(char.ToLowerInvariant(key));
            Render();
        }
    }

    private void HandleKey(char key)
    {
        IReadOnlyList<LocalServer> servers = _run.Control.Servers;
        if (key is >= '1' and <= '9')
        {
            int position = key - '1';
            if (position < servers.Count)
            {
                _selected = position;
            }

            _notice = position < servers.Count ? "" : $"There is no server {key}.";
            return;
        }

        if (key == 'a' && _run.Control.CanAdd)
        {
            _ = ExecuteAsync(ControlAction.Add, null);
            return;
        }

        ServerRow row = View().Servers[_selected];
        KeyBinding found = row.Keys.FirstOrDefault(binding => binding.Key == key);
        if (found.Key == key)
        {
            _ = ExecuteAsync(found.Action, servers[_selected]);
        }
        else if (char.IsAsciiLetterOrDigit(key))
        {
            _notice = $"The key {key} has no effect now: {row.Name} is {row.StateLabel}.";
        }
    }

    private async Task ExecuteAsync(ControlAction action, LocalServer? server)
    {
        try
        {
            if (await _run.Control.ExecuteAsync(action, server, _stopping.Token) is { } reason)
            {
                _run.Events.AddError(server?.Name ?? "add", reason);
            }

            _changes.Writer.TryWrite(true);
        }
        catch (OperationCanceledException)
        {
            // The cluster is shutting down.
        }
    }

    private ClusterPanel View() => new(
        ClusterPanel.RowsOf(_run.Control, _explanation), _selected, _run.Control.CanAdd, _notice);

    private void Render()
    {
        lock (_renderLock)
        {
            _lines.Show(View().Lines());
        }
    }
}
