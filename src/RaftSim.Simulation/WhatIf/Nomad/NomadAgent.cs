using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Simulation.Nomad;

/// <summary>
/// One running Nomad server. It connects gossip with Raft: a leader admits every server that gossip lists as alive, and removes
/// every one that has left. Source: the behaviour of Nomad 1.11.
/// </summary>
internal sealed class NomadAgent
{
    private const int RoundsPerReconcile = 6;

    private static readonly Duration _reconcileInterval = Duration.Seconds(60);
    private static readonly Duration _retryInterval = Duration.Seconds(30);
    private static readonly Duration _startMax = Duration.Seconds(1);
    private static readonly Duration _leaveDelay = Duration.Seconds(1);
    private static readonly Duration _removalCheck = Duration.Milliseconds(50);
    private static readonly Duration _leaveTimeout = Duration.Seconds(5);

    private readonly NomadDisk _disk;
    private readonly NomadSite _site;
    private NomadPast? _past;
    private NomadAutopilot? _autopilot;

    /// <summary>Creates a server, which does nothing before <see cref="Start"/> or <see cref="Resume"/>.</summary>
    public NomadAgent(AgentProcess process, NomadDisk disk, AutopilotServer tags, NomadSite site)
    {
        (Process, _disk, _site) = (process, disk, site);
        Elections = new(process, disk, site.Wires, site.Timeouts, ChangeRole);
        Gossip = new(process, site.Wires, site.Servers, tags, Reconcile);
    }

    /// <summary>The process.</summary>
    public AgentProcess Process { get; }

    /// <summary>The server's role in Raft.</summary>
    public NomadElections Elections { get; }

    /// <summary>Its gossip.</summary>
    public Gossip Gossip { get; }

    /// <summary>Its leadership session; null if it is not the leader.</summary>
    public NomadReign? Reign { get; private set; }

    /// <summary>Whether it leads and serves requests. That begins a little after the election.</summary>
    public bool IsReady { get; private set; }

    /// <summary>Whether it has received SIGTERM.</summary>
    public bool IsEnding { get; private set; }

    /// <summary>The health that it reports as a leader.</summary>
    public AutopilotState? Health => _autopilot?.State;

    /// <summary>Starts a new process, which begins to join within a second.</summary>
    /// <param name="listed">Returns the servers of <c>retry_join</c>.</param>
    public void Start(Func<int[]> listed)
    {
        Elections.Follow(_disk.Term);
        Duration retryInterval = _site.Cluster.Timing.RetryInterval ?? _retryInterval;
        Process.After(Process.Agenda.Below(_startMax), () => Gossip.Join(listed, retryInterval, _disk.Peers));
    }

    /// <summary>Ends the process.</summary>
    public void End()
    {
        Process.IsRunning = false;
        if (Gossip.Members.All.Count() > 1)
        {
            _disk.Peers = Gossip.Members.Of(Process.Number)!.IsLeaving ? [] : [.. Gossip.Members.Others(GossipStatus.Suspect)];
        }
    }

    /// <summary>Starts in steady state, as a long-running server.</summary>
    public void Resume(NomadPast past)
    {
        Elections.Follow(_disk.Term);
        Gossip.Resume(past.Members);
        if (past.Leader == Process.Number)
        {
            _past = past;
            Elections.Lead();
        }
    }

    /// <summary>
    /// Handles SIGTERM, and calls an action when the process may end. That happens immediately, unless
    /// <c>leave_on_terminate</c> is set. In neither case does a leader transfer leadership, so the others must detect the
    /// missing heartbeats.
    /// </summary>
    public void Terminate(Action ended)
    {
        bool leaves = _site.Cluster.Timing.LeaveOnTerminate == true && !IsEnding;
        if (!leaves && !Process.IsPaused)
        {
            ended();
            return;
        }

        IsEnding = true;
        Process.After(Duration.Zero, leaves ? () => Leave(ended) : ended);
    }

    /// <summary>Serves an operator's request as the leader.</summary>
    public void Serve(ServerRequest request)
    {
        switch (request)
        {
            case RemoveServerRequest remove:
                // Gossip is not involved. If it still lists the server as alive, the leader admits it again within a minute.
                Reign!.Remove(server => server.Address == new ServerAddress(remove.Address!));
                break;
            case TransferLeadershipRequest transfer:
                Reign!.Transfer(new(transfer.Address!));
                break;
            default:
                Reign!.Write((request as SetAutopilotConfigRequest)?.Config);
                break;
        }
    }

    // A leader first removes itself, unless it is the only voter. Only a follower waits for its removal in the end.
    private void Leave(Action ended)
    {
        bool led = Reign is not null;
        NomadReign? removing = _disk.Tip.Votes.VoterCount > 1 ? Reign : null;
        Process.After(_leaveTimeout, ended);
        removing?.Remove(server => server.Id == _disk.Id);
        When(() => removing is null or { IsOver: true }, () => Gossip.Leave(() => Process.After(_leaveDelay, AwaitRemoval)));

        void AwaitRemoval() => When(() => led || !_disk.Tip.Votes.Contains(_disk.Id), ended);
    }

    private void When(Func<bool> isDue, Action action)
    {
        if (isDue())
        {
            action();
        }
        else
        {
            Process.After(_removalCheck, () => When(isDue, action));
        }
    }

    private void ChangeRole()
    {
        Reign?.End();
        (Reign, _autopilot, IsReady) = (null, null, false);
        if (!Elections.Leads)
        {
            return;
        }

        _site.Commits.Elected(_disk.Term, _disk.Tip);
        Reign = new(Process, _disk, _site.Wires, _site.Timeouts, Elections, Committed);
        Reign.Begin();
    }

    private void Committed()
    {
        NomadReign reign = Reign!;
        if (IsReady)
        {
            _site.Commits.Note(_disk.Term, reign.Commit);
        }
        else if (_autopilot is null)
        {
            _autopilot = new(Process, reign, Gossip.Members, _site);
            if (_past is { } past && _disk.Term == past.Term)
            {
                _autopilot.Resume(past);
                Establish(reign, past.NextRound + (NomadAutopilot.RoundInterval * Process.Agenda.Below(RoundsPerReconcile)));
            }
            else
            {
                _autopilot.Start(() => Establish(reign, Process.Agenda.Now + _reconcileInterval));
            }
        }
    }

    private void Establish(NomadReign reign, Duration nextReconcile)
    {
        IsReady = true;
        _site.Commits.Note(_disk.Term, reign.Commit);
        ReconcileAll();
        Process.Tick(nextReconcile, _reconcileInterval, () => !reign.IsOver && ReconcileAll());
    }

    private bool ReconcileAll()
    {
        foreach (Rumour member in Gossip.Members.All)
        {
            Reconcile(member.About);
        }

        return true;
    }

    private void Reconcile(int server)
    {
        Rumour member = Gossip.Members.Of(server)!;
        if (!IsReady)
        {
            return;
        }

        if (member.Status == GossipStatus.Left)
        {
            Reign!.Remove(one => one.Address == member.Tags.Address);
        }
        else if (member.Status != GossipStatus.Failed && !member.IsLeaving && server != Process.Number)
        {
            Reign!.Admit(member.Tags.Id, member.Tags.Address);
        }
    }
}
