using RaftSim.Autopilot;

namespace RaftSim.WhatIf.Nomad;

/// <summary>
/// One Nomad server's view of the membership, and how gossip updates change it. Source: Das et al., "SWIM", 2002, and the
/// behaviour of memberlist and Serf.
/// </summary>
internal sealed class GossipView
{
    private const int HealthScoreMax = 7;

    private static readonly Duration _deadRetention = Duration.Seconds(60);

    private readonly AgentProcess _process;
    private readonly Action<GossipUpdate> _broadcast;
    private readonly Action<int> _changed;
    private readonly Member?[] _members;

    /// <summary>Creates the list of a server that knows only itself.</summary>
    /// <param name="process">The server's process.</param>
    /// <param name="servers">The number of servers.</param>
    /// <param name="tags">Its id, version and zone.</param>
    /// <param name="broadcast">Rebroadcasts an update that was new.</param>
    /// <param name="changed">Called when a server has joined, failed or left, but not for new tags.</param>
    public GossipView(
        AgentProcess process, int servers, AutopilotServer tags, Action<GossipUpdate> broadcast, Action<int> changed)
    {
        _process = process;
        _broadcast = broadcast;
        _changed = changed;
        _members = new Member?[servers];
        Store(new(process.Number, GossipStatus.Alive, 1, tags, process.Number));
    }

    /// <summary>
    /// Memberlist's local health score, from 0 (healthy) to 7. This server's probes take that many intervals longer.
    /// </summary>
    public int HealthScore { get; set => field = Math.Clamp(value, 0, HealthScoreMax); }

    /// <summary>All known members, including this server.</summary>
    public IEnumerable<GossipUpdate> All => _members.OfType<Member>().Select(static member => member.Latest);

    /// <summary>The members that have not been reaped as long dead.</summary>
    public IEnumerable<GossipUpdate> Recent =>
        _members.OfType<Member>().Where(static member => !member.IsReaped).Select(static member => member.Latest);

    /// <summary>
    /// The state sent in a push/pull sync. It includes all members that left: a server that was forced to leave must learn
    /// that, however late.
    /// </summary>
    public GossipUpdate[] PushPullState => [.. Recent.Union(All.Where(static one => one.Status == GossipStatus.Left))];

    /// <summary>Returns the latest known state of a member; null if it is unknown.</summary>
    public GossipUpdate? Of(int server) => _members[server]?.Latest;

    /// <summary>Returns the other recent servers whose status is at most the given one.</summary>
    public IEnumerable<int> Others(GossipStatus maxStatus) =>
        Recent.Where(one => one.Status <= maxStatus && one.Subject != _process.Number).Select(static one => one.Subject);

    /// <summary>Stores an update as long known, without broadcasting it.</summary>
    public void Store(GossipUpdate update) =>
        _members[update.Subject] = new(update, _process.Scheduler.Now) { IsReaped = update.Status >= GossipStatus.Failed };

    /// <summary>Reaps servers that have been dead for a minute. They stay in the list that autopilot reads.</summary>
    public void ReapDead()
    {
        foreach (Member member in _members.OfType<Member>())
        {
            bool isExpired = member.IsReaped || _process.Scheduler.Now - member.Since > _deadRetention;
            member.IsReaped = member.Latest.Status >= GossipStatus.Failed && isExpired;
        }
    }

    /// <summary>Sets the status of a known member, with this server as the source of the update.</summary>
    public void SetStatus(int server, GossipStatus status)
    {
        if (Of(server) is { } existing)
        {
            Handle(existing with { Status = status, From = _process.Number }, isLocal: true);
        }
    }

    /// <summary>Announces that this server will leave.</summary>
    public void AnnounceLeaving()
    {
        GossipUpdate self = Of(_process.Number)!;
        Handle(self with { Incarnation = self.Incarnation + 1, IsLeaving = true }, isLocal: true);
    }

    /// <summary>Handles an update from another server.</summary>
    public void Handle(GossipUpdate update) => Handle(update, isLocal: false);

    private void Handle(GossipUpdate update, bool isLocal)
    {
        Member? existing = _members[update.Subject];
        if (update.Subject == _process.Number && !isLocal)
        {
            Refute(existing!.Latest, update);
        }
        else if (IsNewer(existing, update))
        {
            Apply(existing, update);
        }
        else if (update.Status == GossipStatus.Suspect && existing is { Suspicion: { } suspicion }
            && update.Incarnation >= existing.Latest.Incarnation && suspicion.Confirm(update.From))
        {
            _broadcast(update);
            StartSuspicionTimer(existing);
        }
    }

    // Only the server itself can revive its entry, with a higher incarnation, unless the failed entry was reaped.
    private static bool IsNewer(Member? existing, GossipUpdate update) => existing switch
    {
        null => update.Status == GossipStatus.Alive,
        { IsReaped: true, Latest.Status: GossipStatus.Failed } when update.Status == GossipStatus.Alive => true,
        _ when update.Status == GossipStatus.Alive => update.Incarnation > existing.Latest.Incarnation,
        _ => update.Incarnation >= existing.Latest.Incarnation && update.Status > existing.Latest.Status,
    };

    private void Apply(Member? existing, GossipUpdate update)
    {
        Member member = new(update, _process.Scheduler.Now)
        {
            IsReaped = existing is { IsReaped: true } && update.Status != GossipStatus.Alive,
        };
        _members[update.Subject] = member;
        _broadcast(update);
        if (update.Status == GossipStatus.Suspect)
        {
            member.Suspicion = new(update.From, _process.Scheduler.Now, Recent.Count());
            StartSuspicionTimer(member);
        }
        else if (update.Status != GossipStatus.Alive || existing is null || existing.Latest.Status >= GossipStatus.Failed)
        {
            _changed(update.Subject);
        }
    }

    private void StartSuspicionTimer(Member suspect) => _process.After(suspect.Suspicion!.Deadline - _process.Scheduler.Now, () =>
    {
        if (_members[suspect.Latest.Subject] == suspect)
        {
            SetStatus(suspect.Latest.Subject, GossipStatus.Failed);
        }
    });

    private void Refute(GossipUpdate self, GossipUpdate update)
    {
        bool isWrong = update.Status != GossipStatus.Alive || update.Incarnation > self.Incarnation || update.Tags != self.Tags;
        if (self.Status == GossipStatus.Alive && update.Incarnation >= self.Incarnation && isWrong)
        {
            HealthScore++;
            Store(self with { Incarnation = update.Incarnation + 1 });
            _broadcast(Of(self.Subject)!);
        }
    }

    private sealed class Member(GossipUpdate latest, Duration since)
    {
        public GossipUpdate Latest => latest;

        public Duration Since => since;

        public Suspicion? Suspicion { get; set; }

        public bool IsReaped { get; set; }
    }
}
