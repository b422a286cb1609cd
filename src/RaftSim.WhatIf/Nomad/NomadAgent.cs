using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.WhatIf.Nomad;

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
    private static readonly Duration _pollInterval = Duration.Milliseconds(50);
    private static readonly Duration _leaveTimeout = Duration.Seconds(5);

    private readonly NomadDisk _disk;
    private readonly NomadContext _context;
    private NomadInitialState? _initial;
    private NomadAutopilot? _autopilot;

    /// <summary>Creates a server, which does nothing before <see cref="Start"/> or <see cref="Resume"/>.</summary>
    public NomadAgent(AgentProcess process, NomadDisk disk, AutopilotServer tags, NomadContext context)
    {
        Process = process;
        _disk = disk;
        _context = context;
        Elections = new(process, disk, context.Network, context.Timeouts, ChangeRole);
        Gossip = new(process, context.Network, context.Servers, tags, Reconcile);
    }

    /// <summary>The process.</summary>
    public AgentProcess Process { get; }

    /// <summary>The server's role in Raft.</summary>
    public NomadElections Elections { get; }

    /// <summary>Its gossip.</summary>
    public Gossip Gossip { get; }

    /// <summary>Its leadership session; null if it is not the leader.</summary>
    public NomadLeadership? Leadership { get; private set; }

    /// <summary>Whether it leads and serves requests. That begins a little after the election.</summary>
    public bool IsReady { get; private set; }

    /// <summary>Whether it has received SIGTERM.</summary>
    public bool IsTerminating { get; private set; }

    /// <summary>The health that it reports as a leader.</summary>
    public AutopilotState? Health => _autopilot?.State;

    /// <summary>Starts a new process, which begins to join within a second.</summary>
    /// <param name="retryJoin">Returns the servers of <c>retry_join</c>.</param>
    public void Start(Func<int[]> retryJoin)
    {
        Elections.BecomeFollower(_disk.Term);
        Duration retryInterval = _context.Cluster.Timing.RetryInterval ?? _retryInterval;
        Process.After(Process.Scheduler.Below(_startMax), () => Gossip.Join(retryJoin, retryInterval, _disk.Peers));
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
    public void Resume(NomadInitialState initial)
    {
        Elections.BecomeFollower(_disk.Term);
        Gossip.Resume(initial.Members);
        if (initial.Leader == Process.Number)
        {
            _initial = initial;
            Elections.BecomeLeader();
        }
    }

    /// <summary>
    /// Handles SIGTERM, and calls an action when the process may end. That happens immediately, unless
    /// <c>leave_on_terminate</c> is set. In neither case does a leader transfer leadership, so the others must detect the
    /// missing heartbeats.
    /// </summary>
    public void Terminate(Action ended)
    {
        bool leaves = _context.Cluster.Timing.LeaveOnTerminate == true && !IsTerminating;
        if (!leaves && !Process.IsPaused)
        {
            ended();
            return;
        }

        IsTerminating = true;
        Process.After(Duration.Zero, leaves ? () => Leave(ended) : ended);
    }

    /// <summary>Serves an operator's request as the leader.</summary>
    public void Serve(ServerRequest request)
    {
        switch (request)
        {
            case RemoveServerRequest remove:
                // Gossip is not involved. If it still lists the server as alive, the leader admits it again within a minute.
                Leadership!.Remove(server => server.Address == new ServerAddress(remove.Address!));
                break;
            case TransferLeadershipRequest transfer:
                Leadership!.Transfer(new(transfer.Address!));
                break;
            default:
                Leadership!.Write((request as SetAutopilotConfigRequest)?.Config);
                break;
        }
    }

    // A leader first removes itself, unless it is the only voter. Only a follower waits for its removal in the end.
    private void Leave(Action ended)
    {
        bool wasLeader = Leadership is not null;
        NomadLeadership? removing = _disk.Tip.RaftConfig.VoterCount > 1 ? Leadership : null;
        Process.After(_leaveTimeout, ended);
        removing?.Remove(server => server.Id == _disk.Id);
        PollUntil(() => removing is null or { HasEnded: true }, LeaveGossip);

        void LeaveGossip() => Gossip.Leave(() => Process.After(_leaveDelay, AwaitRemoval));

        void AwaitRemoval() => PollUntil(() => wasLeader || !_disk.Tip.RaftConfig.Contains(_disk.Id), ended);
    }

    private void PollUntil(Func<bool> condition, Action action)
    {
        if (condition())
        {
            action();
        }
        else
        {
            Process.After(_pollInterval, () => PollUntil(condition, action));
        }
    }

    private void ChangeRole()
    {
        Leadership?.End();
        Leadership = null;
        _autopilot = null;
        IsReady = false;
        if (!Elections.IsLeader)
        {
            return;
        }

        _context.Commits.RecordElection(_disk.Term, _disk.Tip);
        Leadership = new(Process, _disk, _context.Network, _context.Timeouts, Elections, OnCommitted);
        Leadership.Begin();
    }

    private void OnCommitted()
    {
        NomadLeadership leadership = Leadership!;
        if (IsReady)
        {
            _context.Commits.RecordCommit(_disk.Term, leadership.Commit);
        }
        else if (_autopilot is null)
        {
            _autopilot = new(Process, leadership, Gossip.Members, _context);
            if (_initial is { } initial && _disk.Term == initial.Term)
            {
                _autopilot.Resume(initial);
                int rounds = Process.Scheduler.Below(RoundsPerReconcile);
                EstablishLeadership(leadership, initial.NextRound + (NomadAutopilot.RoundInterval * rounds));
            }
            else
            {
                _autopilot.Start(() => EstablishLeadership(leadership, Process.Scheduler.Now + _reconcileInterval));
            }
        }
    }

    private void EstablishLeadership(NomadLeadership leadership, Duration nextReconcile)
    {
        IsReady = true;
        _context.Commits.RecordCommit(_disk.Term, leadership.Commit);
        ReconcileAll();
        Process.Tick(nextReconcile, _reconcileInterval, () => !leadership.HasEnded && ReconcileAll());
    }

    private bool ReconcileAll()
    {
        foreach (GossipUpdate member in Gossip.Members.All)
        {
            Reconcile(member.Subject);
        }

        return true;
    }

    private void Reconcile(int server)
    {
        GossipUpdate member = Gossip.Members.Of(server)!;
        if (!IsReady)
        {
            return;
        }

        if (member.Status == GossipStatus.Left)
        {
            Leadership!.Remove(one => one.Address == member.Tags.Address);
        }
        else if (member.Status != GossipStatus.Failed && !member.IsLeaving && server != Process.Number)
        {
            Leadership!.Admit(member.Tags.Id, member.Tags.Address);
        }
    }
}
