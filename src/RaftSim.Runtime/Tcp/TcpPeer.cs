using System.Net;
using RaftSim.Server;

namespace RaftSim.Runtime;

// Names are resolved for every connection, and their addresses tried in turn. While DNS fails or is slow, the previous addresses
// are used. If the wrong server receives a message, it notifies the sender. Both log that and resolve each other's names again,
// and Reroute moves on to the next address.
//
// When a control connection ends, the transport reconnects immediately. A refused connection shows that the other process has
// exited. The first message on an incoming connection ends the backoff towards its sender, so that a restarted server gets the
// replies to its first requests.

/// <summary>The queues and connections to one address, one for each lane. Thread-safe.</summary>
internal sealed class TcpPeer
{
    private readonly TcpPeerLane[] _lanes;
    private readonly TcpTransport _owner;
    private readonly TcpRoutes _routes;

    // The distinct reasons for connect failures since the last successful connection.
    private readonly SortedSet<string> _failureReasons = new(StringComparer.Ordinal);
    private ServerAddress _lastMisrouted;
    private int _isResolving;

    public TcpPeer(TcpTransport owner, ServerAddress name, TcpAddress address)
    {
        _owner = owner;
        Name = name;
        _routes = new(address, owner.Options.Resolve);
        Dialer = new(owner, name, _routes);
        _lanes = [.. Enum.GetValues<Lane>().Select(lane => new TcpPeerLane(owner, this, lane))];
    }

    /// <summary>The address as it appears in envelopes.</summary>
    public ServerAddress Name { get; }

    /// <summary>Whether the latest message was a sole voter's inquiry, whose receiver may have left for good.</summary>
    public bool IsOnlyInquired { get; set; }

    /// <summary>Whether the latest message was an announcement to a join address that may lead to any member.</summary>
    public bool MayBeAlias { get; set; }

    /// <summary>Creates connections to the address.</summary>
    public TcpDialer Dialer { get; }

    /// <summary>Queues a message; false when it will not be sent.</summary>
    public bool TrySend(in Envelope envelope) =>
        (int)envelope.Lane < _lanes.Length && _lanes[(int)envelope.Lane].TrySend(envelope);

    /// <summary>
    /// Drops the connections and fails over to the host name's next address. If it has only one, returns false and resolves it
    /// again.
    /// </summary>
    public bool Reroute()
    {
        // Without a connection, the report is about one that has already ended.
        if (_routes.HasManyAddresses && Array.Exists(_lanes, static lane => lane.IsConnected))
        {
            _routes.PreferNext();
            Array.ForEach(_lanes, static lane => lane.Disconnect("trying another address of the host name"));
        }

        DropStaleConnections();
        return _routes.HasManyAddresses;
    }

    /// <summary>
    /// Records that this peer's messages for another address arrive here. The announcement that notifies the peer must not
    /// follow the same stale DNS records.
    /// </summary>
    public void RecordMisrouted(ServerAddress intended, bool isExpected)
    {
        bool isNew;
        lock (_failureReasons)
        {
            isNew = !isExpected && _lastMisrouted != intended;
            _lastMisrouted = isNew ? intended : _lastMisrouted;
        }

        if (isNew)
        {
            TcpTransport.Log.Misrouted(_owner.Logger, Name, intended);
        }

        DropStaleConnections();
    }

    /// <summary>Sends a keepalive on every connection, and closes the dead ones.</summary>
    public void SendKeepAlives() => Array.ForEach(_lanes, static lane => lane.SendKeepAlive());

    /// <summary>Ends the backoff of every lane.</summary>
    public void EndBackoff() => Array.ForEach(_lanes, static lane => lane.EndBackoff());

    /// <summary>Whether nothing has been sent for a while.</summary>
    public bool IsIdle(TimeSpan timeout) => Array.TrueForAll(_lanes, lane => lane.IsIdle(timeout));

    /// <summary>The time when something was last sent, as a timestamp of the transport's clock.</summary>
    public long UsedAt => _lanes.Max(lane => lane.UsedAt);

    /// <summary>Returns the number of messages queued in each lane.</summary>
    public IEnumerable<(ServerAddress Peer, Lane Lane, int Messages)> QueueDepths() =>
        _lanes.Select(lane => (Name, lane.Lane, lane.Depth));

    /// <summary>Closes all connections permanently. Completes when all their work has ended.</summary>
    public Task CloseAsync() => Task.WhenAll(_lanes.Select(lane => lane.CloseAsync()));

    /// <summary>Reports that a connection was made. Logged only after a failure.</summary>
    public void OnConnected()
    {
        bool isNew;
        lock (_failureReasons)
        {
            isNew = _failureReasons.Count > 0;
            _failureReasons.Clear();
        }

        if (isNew)
        {
            TcpTransport.Log.Reached(_owner.Logger, Name);
        }
    }

    /// <summary>Reports that a connection could not be made. Each distinct reason is logged once per outage.</summary>
    public void OnConnectFailed(string reason, bool isExpected = false)
    {
        bool isNew;
        lock (_failureReasons)
        {
            isNew = !isExpected && !IsOnlyInquired && _failureReasons.Add(reason);
        }

        if (isNew && !_owner.ExpectsPeersToStop)
        {
            TcpTransport.Log.Unreached(_owner.Logger, Name, reason);
        }

        _owner.ReportUnreachable(Name);
    }

    // Called only on evidence of misrouting: a working connection must survive a wrong DNS response.
    private void DropStaleConnections()
    {
        if (_routes.IsHostName && Interlocked.Exchange(ref _isResolving, 1) == 0)
        {
            _ = _owner.LaneContext.RunAsync(DropStaleConnectionsAsync);
        }
    }

    private async Task DropStaleConnectionsAsync()
    {
        Task<IPAddress[]> lookup = _routes.ResolveAsync(_owner.LaneContext.Loop, _owner.Closing);
        await ((Task)lookup).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (lookup.IsCompletedSuccessfully)
        {
            IPAddress[] current = await lookup.ConfigureAwait(false);
            foreach (TcpPeerLane lane in _lanes.Where(lane => lane.ConnectedTo is { } old && !current.Contains(old)))
            {
                lane.Disconnect("the host name has another address now");
            }
        }

        Volatile.Write(ref _isResolving, 0);
    }
}
