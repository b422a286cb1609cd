using System.Globalization;
using RaftSim.Autopilot;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.WhatIf.Nomad;

/// <summary>
/// A Nomad server's gossip: broadcasts twice a second, a full push/pull sync once a minute, and reconnect attempts to failed
/// servers. Source: the behaviour of memberlist and Serf, with the WAN settings.
/// </summary>
internal sealed class Gossip
{
    private const int Fanout = 4;
    private const int RetransmitMult = 4;

    private static readonly Duration _gossipInterval = Duration.Milliseconds(500);
    private static readonly Duration _pushPullInterval = Duration.Seconds(60);
    private static readonly Duration _reconnectInterval = Duration.Seconds(30);

    private readonly AgentProcess _process;
    private readonly NomadNetwork _network;
    private readonly List<Broadcast> _broadcasts = [];

    /// <summary>Creates the gossip of a server that knows only itself.</summary>
    /// <param name="process">The server's process.</param>
    /// <param name="network">The network.</param>
    /// <param name="servers">The number of servers.</param>
    /// <param name="tags">The server's id, version and zone.</param>
    /// <param name="changed">Called when a server has joined, failed or left.</param>
    public Gossip(AgentProcess process, NomadNetwork network, int servers, AutopilotServer tags, Action<int> changed)
    {
        _process = process;
        _network = network;
        Members = new(process, servers, tags, QueueBroadcast, changed);
    }

    /// <summary>The server's view of the membership.</summary>
    public GossipView Members { get; }

    private EventScheduler Scheduler => _process.Scheduler;

    /// <summary>Starts in steady state, as a long-running server that knows these members.</summary>
    public void Resume(IEnumerable<GossipUpdate> members)
    {
        foreach (GossipUpdate update in members)
        {
            Members.Store(update);
        }

        Begin(Scheduler.Below, isWarmStart: true);
    }

    /// <summary>
    /// Starts a new process. It tries every <c>retry_join</c> address in turn, and retries after an interval if none has
    /// responded; its own address counts as a response. Concurrently it tries its previously known members, in random order,
    /// until one responds.
    /// </summary>
    /// <param name="retryJoin">
    /// Returns the servers of <c>retry_join</c>, with <see cref="JoinList.Unresponsive"/> for an unresponsive address.
    /// </param>
    /// <param name="retryInterval">The delay between rounds of join attempts.</param>
    /// <param name="previousPeers">The servers that were alive when it last ran.</param>
    public void Join(Func<int[]> retryJoin, Duration retryInterval, int[] previousPeers)
    {
        QueueBroadcast(Members.Of(_process.Number)!);
        Begin(interval => interval + Scheduler.Below(interval), isWarmStart: false);
        TryRetryJoin(retryJoin(), hasJoined: false);
        TryPreviousPeers(Scheduler.Pick(previousPeers, previousPeers.Length));

        void TryRetryJoin(int[] remaining, bool hasJoined)
        {
            switch (remaining)
            {
                case [] when !hasJoined:
                    _process.After(retryInterval, () => TryRetryJoin(retryJoin(), hasJoined: false));
                    break;
                case [JoinList.Unresponsive, .. var rest]:
                    _process.After(NomadNetwork.DialTimeout, () => TryRetryJoin(rest, hasJoined));
                    break;
                case [int next, .. var rest]:
                    PushPull(next, hasResponded => TryRetryJoin(rest, hasJoined || hasResponded));
                    break;
            }
        }

        void TryPreviousPeers(int[] remaining)
        {
            if (remaining is [int next, .. var rest])
            {
                PushPull(next, hasResponded =>
                {
                    if (!hasResponded)
                    {
                        TryPreviousPeers(rest);
                    }
                });
            }
        }
    }

    /// <summary>Broadcasts the leave intent, then the left status, and calls an action when that is sent.</summary>
    public void Leave(Action onSent)
    {
        Announce(Members.AnnounceLeaving, then: AnnounceLeft);

        void AnnounceLeft() => Announce(() => Members.SetStatus(_process.Number, GossipStatus.Left), then: onSent);

        void Announce(Action publish, Action then)
        {
            publish();
            if (Members.Others(GossipStatus.Suspect).Any())
            {
                _broadcasts[^1].OnSent = then;
            }
            else
            {
                then();
            }
        }
    }

    private void Begin(Func<Duration, Duration> initialDelay, bool isWarmStart)
    {
        new Prober(_process, Members, _network).Begin(Scheduler.Now + initialDelay(Prober.Interval), isWarmStart);
        Every(_gossipInterval, SendBroadcasts);
        Every(_pushPullInterval, PushPullWithRandomMember);
        _process.After(isWarmStart ? initialDelay(_reconnectInterval) : _reconnectInterval, Reconnect);

        void Every(Duration interval, Action action) => _process.Tick(Scheduler.Now + initialDelay(interval), interval, () =>
        {
            action();
            return true;
        });
    }

    private void QueueBroadcast(GossipUpdate update)
    {
        _broadcasts.RemoveAll(old => old.Update.Subject == update.Subject && old.OnSent is null);
        _broadcasts.Add(new(update));
    }

    private void SendBroadcasts()
    {
        if (_broadcasts.Count == 0)
        {
            return;
        }

        int sizeDigits = Members.Recent.Count().ToString(CultureInfo.InvariantCulture).Length;
        int transmitLimit = RetransmitMult * sizeDigits;
        int[] targets = Scheduler.Pick(Members.Others(GossipStatus.Failed), Fanout);
        foreach (Broadcast broadcast in _broadcasts.ToArray())
        {
            foreach (int target in targets.Take(transmitLimit - broadcast.Transmits))
            {
                broadcast.Transmits++;
                _network.Send(_process.Number, target, agent => agent.Gossip.Members.Handle(broadcast.Update));
            }

            if (broadcast.Transmits >= transmitLimit)
            {
                _broadcasts.Remove(broadcast);
                broadcast.OnSent?.Invoke();
            }
        }
    }

    // The probability limits the cluster-wide attempts to about one per failed server. The interval starts when an attempt
    // ends, so attempts are a minute apart while packets are dropped.
    private void Reconnect()
    {
        int[] failed = [.. Members.All.Where(static one => one.Status == GossipStatus.Failed).Select(static one => one.Subject)];
        int alive = Members.All.Count(static one => one.Status <= GossipStatus.Suspect);
        if (Scheduler.Below(Math.Max(1, alive)) < failed.Length)
        {
            PushPull(failed[Scheduler.Below(failed.Length)], _ => Reschedule());
        }
        else
        {
            Reschedule();
        }

        void Reschedule() => _process.After(_reconnectInterval, Reconnect);
    }

    private void PushPullWithRandomMember()
    {
        if (Scheduler.Pick(Members.Others(GossipStatus.Alive), 1) is [int other])
        {
            PushPull(other);
        }
    }

    private void PushPull(int other, Action<bool>? ended = null)
    {
        _network.Dial(_process, other, Serve, failed: () => ended?.Invoke(false));

        Action Serve(NomadAgent agent)
        {
            GossipUpdate[] remoteState = agent.Gossip.Members.PushPullState;
            agent.Gossip.Merge(Members.PushPullState);
            return () =>
            {
                Merge(remoteState);
                ended?.Invoke(true);
            };
        }
    }

    // A failure reported by another server only makes the member suspect. That includes autopilot's forced leave of a failed
    // server.
    private void Merge(GossipUpdate[] list)
    {
        foreach (GossipUpdate update in list)
        {
            bool isForcedLeave = update is { Status: GossipStatus.Left, IsLeaving: false };
            bool isSuspected = update.Status is GossipStatus.Suspect or GossipStatus.Failed
                || (isForcedLeave && Members.Of(update.Subject) is { Status: GossipStatus.Alive or GossipStatus.Suspect });
            Members.Handle(isSuspected ? update with { Status = GossipStatus.Suspect, From = _process.Number } : update);
        }
    }

    private sealed class Broadcast(GossipUpdate update)
    {
        public GossipUpdate Update => update;

        public int Transmits { get; set; }

        public Action? OnSent { get; set; }
    }
}
