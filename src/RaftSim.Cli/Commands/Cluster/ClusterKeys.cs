using System.Threading.Channels;
using RaftSim.Autopilot;
using RaftSim.Cli.Output;
using RaftSim.Http.Lab;
using RaftSim.Runtime;
using RaftSim.Server;
using Spectre.Console;

namespace RaftSim.Cli.Commands;

/// <summary>
/// The interactive console of <c>raftsim cluster</c>: shows every server below the event log, and executes key commands.
/// </summary>
internal sealed class ClusterKeys : IAsyncDisposable
{
    // Health and autopilot's plans change without raising an event, so they are polled.
    private static readonly TimeSpan _lookInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan _answeredWithin = TimeSpan.FromSeconds(1);

    private readonly ClusterRun _run;
    private readonly PinnedLines _lines;
    private readonly TimeProvider _time;
    private readonly CancellationTokenSource _ending = new();
    private readonly Channel<bool> _changes = Channel.CreateBounded<bool>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });
    private readonly IDisposable _subscription;
    private readonly ITimer _timer;
    private readonly Task _working;
    private readonly Lock _showing = new();
    private AutopilotExplanation? _explanation;
    private int _selected;
    private string _notice = "";

    /// <summary>Starts the refresh loop and the key reader.</summary>
    public ClusterKeys(ClusterRun run, IAnsiConsole display, Terminal terminal)
    {
        _run = run;
        _time = terminal.Time;
        _lines = new PinnedLines(display);
        _subscription = run.Cluster.Subscribe((_, _) => _changes.Writer.TryWrite(true));
        _timer = _time.CreateTimer(_ => _changes.Writer.TryWrite(true), null, TimeSpan.Zero, _lookInterval);
        _working = Task.WhenAll(FollowAsync(), ReadKeysAsync(terminal.Keys!()));
    }

    /// <summary>Stops both loops and restores the terminal.</summary>
    public async ValueTask DisposeAsync()
    {
        await _ending.CancelAsync();
        _subscription.Dispose();
        await _timer.DisposeAsync();
        try
        {
            await _working;
        }
        catch (OperationCanceledException)
        {
            // Expected: the loops were just cancelled.
        }
        finally
        {
            _lines.Dispose();
            _ending.Dispose();
        }
    }

    private async Task FollowAsync()
    {
        await foreach (bool _ in _changes.Reader.ReadAllAsync(_ending.Token))
        {
            _explanation = await AskAsync();
            Show();
        }
    }

    private async Task<AutopilotExplanation?> AskAsync()
    {
        if (_run.Cluster.Leader is not { } leader)
        {
            return null;
        }

        // The leader may be paused and never respond, so the query needs a timeout.
        using CancellationTokenSource late = new(_answeredWithin, _time);
        using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(late.Token, _ending.Token);
        try
        {
            ServerReply reply = await leader.RequestAsync(new GetAutopilotExplanationRequest(), either.Token);
            return (reply as AutopilotExplanationReply)?.Explanation;
        }
        catch (OperationCanceledException) when (!_ending.IsCancellationRequested)
        {
            return null;
        }
    }

    private async Task ReadKeysAsync(ChannelReader<char> keys)
    {
        await foreach (char key in keys.ReadAllAsync(_ending.Token))
        {
            _notice = "";
            HandleKey(char.ToLowerInvariant(key));
            Show();
        }
    }

    private void HandleKey(char key)
    {
        IReadOnlyList<LocalServer> servers = _run.Lab.Servers;
        if (key is >= '1' and <= '9')
        {
            int position = key - '1';
            _selected = position < servers.Count ? position : _selected;
            _notice = position < servers.Count ? "" : $"There is no server {key}.";
            return;
        }

        if (key == 'a' && _run.Lab.CanAdd)
        {
            _ = ActAsync(LabAction.Add, null);
            return;
        }

        ServerRow row = View().Servers[_selected];
        ServerKey found = row.Keys.FirstOrDefault(known => known.Key == key);
        if (found.Key == key)
        {
            _ = ActAsync(found.Action, servers[_selected]);
        }
        else if (char.IsAsciiLetterOrDigit(key))
        {
            _notice = $"The key {key} has no effect now: {row.Name} is {row.Word}.";
        }
    }

    private async Task ActAsync(LabAction action, LocalServer? server)
    {
        try
        {
            if (await _run.Lab.ActAsync(action, server, _ending.Token) is { } reason)
            {
                _run.Events.Fail(server?.Name ?? "add", reason);
            }

            _changes.Writer.TryWrite(true);
        }
        catch (OperationCanceledException)
        {
            // The cluster is shutting down.
        }
    }

    private ClusterView View() => new(
        ClusterView.RowsOf(_run.Lab, _explanation), _selected, _run.Lab.CanAdd, _notice);

    private void Show()
    {
        lock (_showing)
        {
            _lines.Show(View().Lines());
        }
    }
}
