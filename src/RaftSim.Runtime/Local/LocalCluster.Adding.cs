namespace RaftSim.Runtime;

// A cluster grows while it runs.
public sealed partial class LocalCluster
{
    private bool _isAdding;

    /// <summary>
    /// Adds the next server and starts it. It asks the others to let it in, and autopilot gives it a vote when it is stable; to
    /// wait for that, watch the events or the health. To open the same folder later, make the cluster with that many servers.
    /// Throws <see cref="InvalidOperationException"/> when the cluster does not run, has 9 servers or is adding one, and
    /// <see cref="ServerFailedException"/> with one clear line when the server cannot start; nothing has changed then.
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
            lock (_membership)
            {
                _servers = [.. _servers.Where(server => server != added)];
            }

            await added.StopAtOnceAsync().ConfigureAwait(false);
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
        lock (_membership)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            if (!_hasStarted)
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
