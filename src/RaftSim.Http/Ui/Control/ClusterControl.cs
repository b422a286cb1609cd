using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Http.Control;

/// <summary>
/// Controls an in-process cluster for interactive fault injection, from the keys of <c>raftsim cluster</c> and <c>/ui/lab</c>.
/// Thread-safe.
/// </summary>
/// <param name="cluster">The cluster.</param>
/// <param name="httpAddressOf">The HTTP address of a server, such as 127.0.0.1:4646; empty if it has none yet.</param>
/// <param name="addAsync">Adds a server together with its supporting services.</param>
/// <param name="onAction">Called when an action is executed on a server.</param>
internal sealed class ClusterControl(
    LocalCluster cluster,
    Func<LocalServer, string> httpAddressOf,
    Func<CancellationToken, Task> addAsync,
    Action<LocalServer, ControlAction> onAction)
{
    private int _isAdding;

    /// <summary>Raised when an action has changed the state of a server.</summary>
    public event EventHandler? Changed;

    /// <summary>The servers.</summary>
    public IReadOnlyList<LocalServer> Servers => cluster.Servers;

    /// <summary>Whether another server can be added.</summary>
    public bool CanAdd => Volatile.Read(ref _isAdding) == 0 && Servers.Count < LocalCluster.ServersMax;

    /// <summary>Returns the address of a server's HTTP API; empty if it has none yet.</summary>
    public string HttpAddressOf(LocalServer server) => httpAddressOf(server);

    /// <summary>
    /// Executes an action. Returns <see langword="null"/> on success, or a one-line error message, in which case nothing has
    /// changed.
    /// </summary>
    /// <param name="action">The action.</param>
    /// <param name="server">The target; <see langword="null"/> for <see cref="ControlAction.Add"/>.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public async Task<string?> ExecuteAsync(ControlAction action, LocalServer? server, CancellationToken cancellationToken)
    {
        try
        {
            if (action == ControlAction.Add)
            {
                return await AddAsync(cancellationToken).ConfigureAwait(false);
            }

            ArgumentNullException.ThrowIfNull(server);
            if (action == ControlAction.TransferLeadership)
            {
                return await TransferLeadershipAsync(server, cancellationToken).ConfigureAwait(false);
            }

            // Report the action before its effects are reported, unless it fails immediately.
            Task execution = BeginAsync(action, server);
            if (!execution.IsFaulted)
            {
                onAction(server, action);
            }

            await execution.WaitAsync(cancellationToken).ConfigureAwait(false);
            Changed?.Invoke(this, EventArgs.Empty);
            return null;
        }
        catch (Exception e) when (e is InvalidOperationException or ServerFailedException)
        {
            return e.Message;
        }
    }

    private static Task BeginAsync(ControlAction action, LocalServer server)
    {
        switch (action)
        {
            case ControlAction.Kill when server.IsRunning:
                return server.KillAsync(CancellationToken.None);
            case ControlAction.Kill:
                throw new InvalidOperationException($"{server.Name} is stopped: it must be running");
            case ControlAction.Start:
                return server.StartAsync(CancellationToken.None);
            case ControlAction.Pause:
                return server.PauseAsync();
            case ControlAction.Resume:
                server.Resume();
                return Task.CompletedTask;
            case ControlAction.Partition:
                server.CutOff();
                return Task.CompletedTask;
            case ControlAction.Reconnect:
                server.Reconnect();
                return Task.CompletedTask;
            default:
                throw new ArgumentOutOfRangeException(nameof(action), action, "does not apply to a single server");
        }
    }

    private async Task<string?> AddAsync(CancellationToken cancellationToken)
    {
        if (Interlocked.Exchange(ref _isAdding, 1) != 0)
        {
            return "a server is being added: wait until it has started";
        }

        try
        {
            await addAsync(cancellationToken).ConfigureAwait(false);
            return null;
        }
        finally
        {
            Volatile.Write(ref _isAdding, 0);
        }
    }

    private async Task<string?> TransferLeadershipAsync(LocalServer server, CancellationToken cancellationToken)
    {
        if (server.State != LocalServerState.Running)
        {
            return $"{server.Name} cannot become the leader: it must be running and connected";
        }

        onAction(server, ControlAction.TransferLeadership);
        ServerReply reply = await server
            .RequestAsync(new TransferLeadershipRequest(server.Status.Id.Value, null), cancellationToken).ConfigureAwait(false);
        return reply is ErrorReply error ? $"{server.Name} did not become the leader: {error.Text}" : null;
    }
}
