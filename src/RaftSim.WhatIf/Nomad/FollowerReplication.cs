namespace RaftSim.WhatIf.Nomad;

/// <summary>
/// A Nomad leader's replication to one follower: appends and separate heartbeats. Source: the behaviour of hashicorp/raft 1.7.
/// Failed appends back off exponentially up to 10 s, so a returning follower catches up late.
/// </summary>
internal sealed class FollowerReplication
{
    private const int InFlightMax = 2;
    private const int DoublingsMax = 10;

    private static readonly Duration _firstBackoff = Duration.Milliseconds(10);

    private readonly AgentProcess _process;
    private readonly NomadDisk _disk;
    private readonly NomadNetwork _network;
    private readonly NomadTimeouts _timeouts;
    private readonly Action<Term> _onReply;
    private readonly Term _term;
    private Duration _idleAt;
    private int _inFlight;
    private int _failures;
    private int _missedHeartbeats;
    private bool _isSendPending;

    /// <summary>Starts replicating to a follower.</summary>
    /// <param name="process">The leader's process.</param>
    /// <param name="disk">The leader's disk.</param>
    /// <param name="network">The network.</param>
    /// <param name="timeouts">Raft's timeouts.</param>
    /// <param name="follower">The follower.</param>
    /// <param name="onReply">Called with the follower's term when its match index advances, or it has a later term.</param>
    public FollowerReplication(
        AgentProcess process, NomadDisk disk, NomadNetwork network, NomadTimeouts timeouts, int follower, Action<Term> onReply)
    {
        _process = process;
        _disk = disk;
        _network = network;
        _timeouts = timeouts;
        _onReply = onReply;
        _term = disk.Term;
        Follower = follower;
        LastContact = Now;
        SendIfIdle();
        ScheduleHeartbeat(Duration.Zero);
    }

    /// <summary>The number of the follower.</summary>
    public int Follower { get; }

    /// <summary>The follower's match index.</summary>
    public LogIndex Match { get; private set; }

    /// <summary>When the follower last replied.</summary>
    public Duration LastContact { get; private set; }

    /// <summary>True after the follower was removed, or the leader's term has ended.</summary>
    public bool IsStopped { get; set; }

    private Duration Now => _process.Scheduler.Now;

    /// <summary>Sends the leader's log, now or as soon as the connection allows it.</summary>
    public void Send()
    {
        _idleAt = Now + _process.Scheduler.RandomTimeout(_timeouts.Commit);
        int inFlightLimit = _failures > 0 ? 1 : InFlightMax;
        _isSendPending = _inFlight >= inFlightLimit;
        if (_isSendPending || IsStopped)
        {
            return;
        }

        _inFlight++;
        LogTip tip = _disk.Tip;
        _network.Call(_process, Follower, ServeAppend, OnAppendFailure);

        Action ServeAppend(NomadAgent agent)
        {
            Term followerTerm = agent.Elections.Append(_process.Number, _term, tip);
            return () => OnAppendResponse(followerTerm, tip.Index);
        }
    }

    private static Duration Backoff(int failures) => _firstBackoff * (1 << Math.Clamp(failures - 2, 0, DoublingsMax));

    private void OnAppendResponse(Term followerTerm, LogIndex index)
    {
        _inFlight--;
        _failures = 0;
        LastContact = Now;
        if (!IsStopped && (followerTerm > _term || index > Match))
        {
            if (followerTerm <= _term)
            {
                Match = index;
            }

            _onReply(followerTerm);
        }

        if (_isSendPending)
        {
            Send();
        }
    }

    // The RPC holds its in-flight slot until the backoff is over.
    private void OnAppendFailure() => _process.After(Backoff(++_failures), () =>
    {
        _inFlight--;
        Send();
    });

    private void SendIfIdle()
    {
        if (Now >= _idleAt)
        {
            Send();
        }

        if (!IsStopped)
        {
            _process.After(_idleAt - Now, SendIfIdle);
        }
    }

    private void ScheduleHeartbeat(Duration extra) =>
        _process.After(extra + _process.Scheduler.RandomTimeout(_timeouts.Heartbeat), SendHeartbeat);

    private void SendHeartbeat()
    {
        if (!IsStopped)
        {
            _network.Call(_process, Follower, ServeHeartbeat, OnHeartbeatFailure);
        }
    }

    private Action ServeHeartbeat(NomadAgent agent)
    {
        agent.Elections.Append(_process.Number, _term, null);
        return OnHeartbeatResponse;
    }

    private void OnHeartbeatResponse()
    {
        _missedHeartbeats = 0;
        LastContact = Now;
        ScheduleHeartbeat(Duration.Zero);
    }

    private void OnHeartbeatFailure()
    {
        Duration backoff = Backoff(_missedHeartbeats++);
        ScheduleHeartbeat(backoff < _timeouts.Lease ? backoff : _timeouts.Lease);
    }
}
