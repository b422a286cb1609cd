namespace RaftSim.WhatIf.Nomad;

/// <summary>The network of the Nomad model: datagrams for gossip, and RPCs over TCP for everything else.</summary>
/// <param name="servers">The number of servers.</param>
internal sealed class NomadNetwork(int servers)
{
    private static readonly Duration _latency = Duration.Milliseconds(1);
    private static readonly Duration _callTimeout = Duration.Seconds(10);
    private static readonly Duration _firstRedial = Duration.Seconds(1);
    private static readonly Duration _firstRetransmission = Duration.Milliseconds(200);

    private readonly NomadAgent?[] _agents = new NomadAgent?[servers];
    private readonly bool[] _isPoweredOff = new bool[servers];
    private readonly bool[] _side = new bool[servers];
    private readonly bool[] _isBlocked = new bool[servers * servers];
    private readonly Duration[] _delays = new Duration[servers * servers];

    /// <summary>Gossip's connect timeout for an unresponsive address.</summary>
    public static Duration DialTimeout => Duration.Seconds(30);

    /// <summary>Returns the agent of a server; null if the server is down.</summary>
    public NomadAgent? AgentOf(int server) => _agents[server];

    /// <summary>Connects a server's new agent.</summary>
    public void Attach(int server, NomadAgent agent)
    {
        _agents[server] = agent;
        _isPoweredOff[server] = false;
    }

    /// <summary>Disconnects a server. Its machine refuses connections, or drops them silently if it is powered off.</summary>
    public void Detach(int server, bool isPoweredOff)
    {
        _agents[server] = null;
        _isPoweredOff[server] = isPoweredOff;
    }

    /// <summary>Partitions some servers from all others, replacing any earlier partition.</summary>
    public void Split(int[] side)
    {
        Array.Clear(_side);
        Array.ForEach(side, server => _side[server] = true);
    }

    /// <summary>Blocks one direction of a link, or opens it again.</summary>
    public void Block(int from, int to, bool isBlocked) => _isBlocked[(from * servers) + to] = isBlocked;

    /// <summary>Sets the extra delay of both directions of a link.</summary>
    public void Delay(int one, int other, Duration span)
    {
        _delays[(one * servers) + other] = span;
        _delays[(other * servers) + one] = span;
    }

    /// <summary>Ends all partitions, blocks and delays.</summary>
    public void Heal()
    {
        Array.Clear(_side);
        Array.Clear(_isBlocked);
        Array.Clear(_delays);
    }

    /// <summary>Returns whether the network delivers from one server to another.</summary>
    public bool Reaches(int from, int to) => _side[from] == _side[to] && !_isBlocked[(from * servers) + to];

    /// <summary>Sends a packet, which is lost if it cannot be delivered. A paused server gets it later.</summary>
    public void Send(int from, int to, Action<NomadAgent> receive)
    {
        if (Reaches(from, to) && _agents[to] is { } agent)
        {
            agent.Process.After(LatencyOf(from, to), () => receive(agent));
        }
    }

    /// <summary>Makes an RPC. It completes or fails within 10 s.</summary>
    /// <param name="from">The sender.</param>
    /// <param name="to">The server that is called.</param>
    /// <param name="serve">Runs on that server, and returns the sender's response callback.</param>
    /// <param name="failed">Runs on the sender if the connection is refused or the call times out.</param>
    public void Call(AgentProcess from, int to, Func<NomadAgent, Action> serve, Action? failed = null) =>
        new PendingCall(this, from, to, serve, failed, _callTimeout, _firstRetransmission).Send();

    /// <summary>Like <see cref="Call"/>, but over a new connection and for up to 30 s, as gossip does.</summary>
    public void Dial(AgentProcess from, int to, Func<NomadAgent, Action> serve, Action? failed) =>
        new PendingCall(this, from, to, serve, failed, DialTimeout, _firstRedial).Send();

    private Duration LatencyOf(int from, int to) => _latency + _delays[(from * servers) + to];

    private sealed class PendingCall(
        NomadNetwork network, AgentProcess from, int to, Func<NomadAgent, Action> serve, Action? failed, Duration timeout,
            Duration retry)
    {
        private readonly Duration _deadline = from.Scheduler.Now + timeout;
        private Duration _retransmission = retry;

        private Duration Remaining => _deadline - from.Scheduler.Now;

        private Duration Latency => network.LatencyOf(from.Number, to);

        // TCP needs both directions, and retransmits with exponential backoff.
        public void Send()
        {
            if (network.Reaches(from.Number, to) && network.Reaches(to, from.Number) && !network._isPoweredOff[to])
            {
                from.Scheduler.After(Latency, Arrive);
            }
            else if (_retransmission < Remaining)
            {
                from.After(_retransmission, Send);
                _retransmission *= 2;
            }
            else
            {
                Fail(Remaining);
            }
        }

        private void Arrive()
        {
            NomadAgent? agent = network._agents[to];
            if (agent is null)
            {
                Fail(Latency);
            }
            else if (!agent.Process.IsPaused)
            {
                Action reply = serve(agent);
                if (Latency < Remaining)
                {
                    from.After(Latency, reply);
                }
                else
                {
                    from.After(Remaining, failed ?? (static () => { }));
                }
            }
            else if (agent.Process.PausedUntil < _deadline)
            {
                from.Scheduler.After(agent.Process.PausedUntil - from.Scheduler.Now, Arrive);
            }
            else
            {
                Fail(Remaining);
            }
        }

        private void Fail(Duration after)
        {
            if (failed is not null)
            {
                from.After(after, failed);
            }
        }
    }
}
