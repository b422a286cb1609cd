namespace RaftSim.Runtime;

// Adds servers to a running cluster.
public sealed partial class LocalCluster
{
    private bool _isAdding;

    /// <summary>
    /// Adds the next server and starts it. It joins through the others, and autopilot promotes it to voter once it is stable; to
    /// wait for that, watch the events or the health. To reopen the same directory later, create the cluster with the new number
    /// of servers. Throws <see cref="InvalidOperationException"/> if the cluster is not running, has 9 servers or is already
    /// adding one, and <see cref="ServerFailedException"/> with a one-line message if the server cannot start; the cluster is
    /// then unchanged.
    /// </summary>
    public async Task<LocalServer> AddServerAsync(CancellationToken cancellationToken = default)
    {
        LocalServer added = Append();
        try
        {
            await added.StartAsync(cancellationToken).ConfigureAwait(false);
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            return added;
        }
        catch
        {
            lock (_membershipLock)
            {
                _servers = [.. _servers.Where(server => server != added)];
            }

            await added.StopImmediatelyAsync().ConfigureAwait(false);
            await added.CloseListenerAsync().ConfigureAwait(false);
            throw;
        }
        finally
        {
            Volatile.Write(ref _isAdding, false);
        }
    }

    private LocalServer Append()
    {
        lock (_membershipLock)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            if (!_hasListedPeers)
            {
                throw new InvalidOperationException("the cluster was not started: create it with more servers");
            }

            if (_servers.Length >= ServersMax)
            {
                throw new InvalidOperationException($"the cluster already has the maximum of {ServersMax} servers");
            }

            if (Volatile.Read(ref _isAdding))
            {
                throw new InvalidOperationException("a server is being added: wait until it has started");
            }

            LocalServer added = Create(_servers.Length);
            foreach (LocalServer member in _servers)
            {
                added.Options.Join.Add(member.Address);
            }

            _servers = [.. _servers, added];
            _isAdding = true;
            return added;
        }
    }
}
