using RaftSim.Autopilot;

namespace RaftSim.Simulation.Nomad;

/// <summary>
/// One Nomad server's view of the membership, and how gossip updates change it. Source: Das et al., "SWIM", 2002, and the
/// behaviour of memberlist and Serf.
/// </summary>
internal sealed class MemberList
{
    private const int DoubtMax = 7;

    private static readonly Duration _rememberDead = Duration.Seconds(60);

    private readonly AgentProcess _process;
    private readonly Action<Rumour> _spread;
    private readonly Action<int> _changed;
    private readonly Member?[] _members;

    /// <summary>Creates the list of a server that knows only itself.</summary>
    /// <param name="process">The server's process.</param>
    /// <param name="servers">The number of servers.</param>
    /// <param name="tags">Its id, version and zone.</param>
    /// <param name="spread">Rebroadcasts an update that was new.</param>
    /// <param name="changed">Called when a server has joined, failed or left, but not for new tags.</param>
    public MemberList(AgentProcess process, int servers, AutopilotServer tags, Action<Rumour> spread, Action<int> changed)
    {
        (_process, _spread, _changed) = (process, spread, changed);
        _members = new Member?[servers];
        Assume(new(process.Number, GossipStatus.Alive, 1, tags, process.Number));
    }

    /// <summary>
    /// Memberlist's local health score, from 0 (healthy) to 7. This server's probes take that many intervals longer.
    /// </summary>
    public int Doubt { get; set => field = Math.Clamp(value, 0, DoubtMax); }

    /// <summary>All known members, including this server.</summary>
    public IEnumerable<Rumour> All => _members.OfType<Member>().Select(static member => member.Latest);

    /// <summary>The members that have not been reaped as long dead.</summary>
    public IEnumerable<Rumour> Recent =>
        _members.OfType<Member>().Where(static member => !member.IsForgotten).Select(static member => member.Latest);

    /// <summary>
    /// The state sent in a push/pull sync. It includes all members that left: a server that was forced to leave must learn
    /// that, however late.
    /// </summary>
    public Rumour[] Shared => [.. Recent.Union(All.Where(static one => one.Status == GossipStatus.Left))];

    /// <summary>Returns the latest known state of a member; null if it is unknown.</summary>
    public Rumour? Of(int server) => _members[server]?.Latest;

    /// <summary>Returns the other recent servers whose status is at most the given one.</summary>
    public IEnumerable<int> Others(GossipStatus most) =>
        Recent.Where(one => one.Status <= most && one.About != _process.Number).Select(static one => one.About);

    /// <summary>Stores an update as long known, without broadcasting it.</summary>
    public void Assume(Rumour rumour) =>
        _members[rumour.About] = new(rumour, _process.Agenda.Now) { IsForgotten = rumour.Status >= GossipStatus.Failed };

    /// <summary>Reaps servers that have been dead for a minute. They stay in the list that autopilot reads.</summary>
    public void ForgetDead()
    {
        foreach (Member member in _members.OfType<Member>())
        {
            member.IsForgotten = member.Latest.Status >= GossipStatus.Failed && (member.IsForgotten
                || _process.Agenda.Now - member.Since > _rememberDead);
        }
    }

    /// <summary>Sets the status of a known member, with this server as the source of the update.</summary>
    public void Declare(int server, GossipStatus status)
    {
        if (Of(server) is { } known)
        {
            Hear(known with { Status = status, From = _process.Number }, isOwn: true);
        }
    }

    /// <summary>Announces that this server will leave.</summary>
    public void AnnounceLeaving()
    {
        Rumour own = Of(_process.Number)!;
        Hear(own with { Incarnation = own.Incarnation + 1, IsLeaving = true }, isOwn: true);
    }

    /// <summary>Handles an update from another server.</summary>
    public void Hear(Rumour rumour) => Hear(rumour, isOwn: false);

    private void Hear(Rumour rumour, bool isOwn)
    {
        Member? known = _members[rumour.About];
        if (rumour.About == _process.Number && !isOwn)
        {
            Refute(known!.Latest, rumour);
        }
        else if (IsNews(known, rumour))
        {
            Believe(known, rumour);
        }
        else if (rumour.Status == GossipStatus.Suspect && rumour.Incarnation >= known?.Latest.Incarnation
            && known.Suspicion?.Confirm(rumour.From) == true)
        {
            _spread(rumour);
            Await(known);
        }
    }

    // Only the server itself can revive its entry, with a higher incarnation, unless the failed entry was reaped.
    private static bool IsNews(Member? known, Rumour rumour) => rumour.Status == GossipStatus.Alive
        ? known is null or { IsForgotten: true, Latest.Status: GossipStatus.Failed }
            || rumour.Incarnation > known.Latest.Incarnation
        : known is not null && rumour.Incarnation >= known.Latest.Incarnation && rumour.Status > known.Latest.Status;

    private void Believe(Member? known, Rumour rumour)
    {
        Member member = _members[rumour.About] = new(rumour, _process.Agenda.Now)
        {
            IsForgotten = known is { IsForgotten: true } && rumour.Status != GossipStatus.Alive,
        };
        _spread(rumour);
        if (rumour.Status == GossipStatus.Suspect)
        {
            member.Suspicion = new(rumour.From, _process.Agenda.Now, Recent.Count());
            Await(member);
        }
        else if (rumour.Status != GossipStatus.Alive || known?.Latest.Status is not <= GossipStatus.Suspect)
        {
            _changed(rumour.About);
        }
    }

    private void Await(Member suspect) => _process.After(suspect.Suspicion!.End - _process.Agenda.Now, () =>
    {
        if (_members[suspect.Latest.About] == suspect)
        {
            Declare(suspect.Latest.About, GossipStatus.Failed);
        }
    });

    private void Refute(Rumour own, Rumour rumour)
    {
        bool isWrong = rumour.Status != GossipStatus.Alive || rumour.Incarnation > own.Incarnation || rumour.Tags != own.Tags;
        if (own.Status == GossipStatus.Alive && rumour.Incarnation >= own.Incarnation && isWrong)
        {
            Doubt++;
            Assume(own with { Incarnation = rumour.Incarnation + 1 });
            _spread(Of(own.About)!);
        }
    }

    private sealed class Member(Rumour latest, Duration since)
    {
        public Rumour Latest => latest;

        public Duration Since => since;

        public Suspicion? Suspicion { get; set; }

        public bool IsForgotten { get; set; }
    }
}
