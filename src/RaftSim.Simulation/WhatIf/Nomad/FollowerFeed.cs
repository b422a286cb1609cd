namespace RaftSim.Simulation.Nomad;

/// <summary>
/// A Nomad leader's replication to one follower: appends and separate heartbeats. Source: the behaviour of hashicorp/raft 1.7.
/// Failed appends back off exponentially up to 10 s, so a returning follower catches up late.
/// </summary>
internal sealed class FollowerFeed
{
    private const int InFlightMax = 2;
    private const int DoublingsMax = 10;

    private static readonly Duration _firstBackoff = Duration.Milliseconds(10);

    private readonly AgentProcess _process;
    private readonly NomadDisk _disk;
    private readonly Wires _wires;
    private readonly NomadTimeouts _timeouts;
    private readonly Action<Term> _replied;
    private readonly Term _term;
    private Duration _idleAt;
    private int _inFlight;
    private int _failures;
    private int _missedBeats;
    private bool _isDue;

    /// <summary>Starts replicating to a follower.</summary>
    /// <param name="process">The leader's process.</param>
    /// <param name="disk">The leader's disk.</param>
    /// <param name="wires">The network.</param>
    /// <param name="timeouts">Raft's timeouts.</param>
    /// <param name="follower">The follower.</param>
    /// <param name="replied">Called with the follower's term when its match index advances, or it has a later term.</param>
    public FollowerFeed(
        AgentProcess process, NomadDisk disk, Wires wires, NomadTimeouts timeouts, int follower, Action<Term> replied)
    {
        (_process, _disk, _wires, _timeouts, _replied, _term) = (process, disk, wires, timeouts, replied, disk.Term);
        Follower = follower;
        LastContact = Now;
        Idle();
        BeatLater(Duration.Zero);
    }

    /// <summary>The number of the follower.</summary>
    public int Follower { get; }

    /// <summary>The follower's match index.</summary>
    public LogIndex Match { get; private set; }

    /// <summary>When the follower last replied.</summary>
    public Duration LastContact { get; private set; }

    /// <summary>True after the follower was removed, or the leader's term has ended.</summary>
    public bool IsStopped { get; set; }

    private Duration Now => _process.Agenda.Now;

    /// <summary>Sends the leader's log, now or as soon as the connection allows it.</summary>
    public void Send()
    {
        _idleAt = Now + _process.Agenda.Timeout(_timeouts.Commit);
        _isDue = _inFlight >= (_failures > 0 ? 1 : InFlightMax);
        if (_isDue || IsStopped)
        {
            return;
        }

        _inFlight++;
        LogTip tip = _disk.Tip;
        _wires.Call(_process, Follower, agent =>
        {
            Term theirs = agent.Elections.Append(_process.Number, _term, tip);
            return () => Confirm(theirs, tip.Index);
        }, Fail);
    }

    private static Duration Backoff(int failures) => _firstBackoff * (1 << Math.Clamp(failures - 2, 0, DoublingsMax));

    private void Confirm(Term theirs, LogIndex index)
    {
        _inFlight--;
        _failures = 0;
        LastContact = Now;
        if (!IsStopped && (theirs > _term || index > Match))
        {
            Match = theirs > _term ? Match : index;
            _replied(theirs);
        }

        if (_isDue)
        {
            Send();
        }
    }

    // The RPC holds its in-flight slot until the backoff is over.
    private void Fail() => _process.After(Backoff(++_failures), () =>
    {
        _inFlight--;
        Send();
    });

    private void Idle()
    {
        if (Now >= _idleAt)
        {
            Send();
        }

        if (!IsStopped)
        {
            _process.After(_idleAt - Now, Idle);
        }
    }

    private void BeatLater(Duration extra) => _process.After(extra + _process.Agenda.Timeout(_timeouts.Heartbeat), Beat);

    private void Beat()
    {
        if (!IsStopped)
        {
            _wires.Call(_process, Follower, ServeBeat, MissBeat);
        }
    }

    private Action ServeBeat(NomadAgent agent)
    {
        agent.Elections.Append(_process.Number, _term, null);
        return ConfirmBeat;
    }

    private void ConfirmBeat()
    {
        _missedBeats = 0;
        LastContact = Now;
        BeatLater(Duration.Zero);
    }

    private void MissBeat()
    {
        Duration backoff = Backoff(_missedBeats++);
        BeatLater(backoff < _timeouts.Lease ? backoff : _timeouts.Lease);
    }
}
