using System.Globalization;
using RaftSim.Autopilot;

namespace RaftSim.Simulation.Nomad;

/// <summary>
/// A Nomad server's gossip: broadcasts twice a second, a full push/pull sync once a minute, and reconnect attempts to failed
/// servers. Source: the behaviour of memberlist and Serf, with the WAN settings.
/// </summary>
internal sealed class Gossip
{
    private const int Listeners = 4;
    private const int RepeatsPerDigit = 4;

    private static readonly Duration _spreadInterval = Duration.Milliseconds(500);
    private static readonly Duration _exchangeInterval = Duration.Seconds(60);
    private static readonly Duration _reconnectInterval = Duration.Seconds(30);

    private readonly AgentProcess _process;
    private readonly Wires _wires;
    private readonly List<Broadcast> _broadcasts = [];

    /// <summary>Creates the gossip of a server that knows only itself.</summary>
    /// <param name="process">The server's process.</param>
    /// <param name="wires">The network.</param>
    /// <param name="servers">The number of servers.</param>
    /// <param name="tags">The server's id, version and zone.</param>
    /// <param name="changed">Called when a server has joined, failed or left.</param>
    public Gossip(AgentProcess process, Wires wires, int servers, AutopilotServer tags, Action<int> changed)
    {
        (_process, _wires) = (process, wires);
        Members = new(process, servers, tags, Spread, changed);
    }

    /// <summary>The server's view of the membership.</summary>
    public MemberList Members { get; }

    private Agenda Agenda => _process.Agenda;

    /// <summary>Starts in steady state, as a long-running server that knows these members.</summary>
    public void Resume(IEnumerable<Rumour> known)
    {
        foreach (Rumour rumour in known)
        {
            Members.Assume(rumour);
        }

        Begin(Agenda.Below, isMidway: true);
    }

    /// <summary>
    /// Starts a new process. It tries every <c>retry_join</c> address in turn, and retries after an interval if none has
    /// responded; its own address counts as a response. Concurrently it tries its previously known members, in random order,
    /// until one responds.
    /// </summary>
    /// <param name="listed">
    /// Returns the servers of <c>retry_join</c>, with <see cref="JoinList.Silent"/> for an unresponsive address.
    /// </param>
    /// <param name="retryInterval">The delay between rounds of join attempts.</param>
    /// <param name="remembered">The servers that were alive when it last ran.</param>
    public void Join(Func<int[]> listed, Duration retryInterval, int[] remembered)
    {
        Spread(Members.Of(_process.Number)!);
        Begin(interval => interval + Agenda.Below(interval), isMidway: false);
        TryListed(listed(), hasJoined: false);
        TryRemembered(Agenda.Pick(remembered, remembered.Length));

        void TryListed(int[] left, bool hasJoined)
        {
            switch (left)
            {
                case [] when !hasJoined:
                    _process.After(retryInterval, () => TryListed(listed(), hasJoined: false));
                    break;
                case [JoinList.Silent, .. var rest]:
                    _process.After(Wires.DialTimeout, () => TryListed(rest, hasJoined));
                    break;
                case [int next, .. var rest]:
                    Exchange(next, hasResponded => TryListed(rest, hasJoined || hasResponded));
                    break;
            }
        }

        void TryRemembered(int[] left)
        {
            if (left is [int next, .. var rest])
            {
                Exchange(next, hasResponded => TryRemembered(hasResponded ? [] : rest));
            }
        }
    }

    /// <summary>Broadcasts the leave intent, then the left status, and calls an action when that is sent.</summary>
    public void Leave(Action sent)
    {
        Announce(Members.AnnounceLeaving, () => Announce(() => Members.Declare(_process.Number, GossipStatus.Left), sent));

        void Announce(Action spread, Action then)
        {
            spread();
            if (Members.Others(GossipStatus.Suspect).Any())
            {
                _broadcasts[^1].Sent = then;
            }
            else
            {
                then();
            }
        }
    }

    private void Begin(Func<Duration, Duration> firstOf, bool isMidway)
    {
        new Prober(_process, Members, _wires).Begin(Agenda.Now + firstOf(Prober.Interval), isMidway);
        Every(_spreadInterval, Pass);
        Every(_exchangeInterval, () => Array.ForEach(Agenda.Pick(Members.Others(GossipStatus.Alive), 1), one => Exchange(one)));
        _process.After(isMidway ? firstOf(_reconnectInterval) : _reconnectInterval, Reconnect);

        void Every(Duration interval, Action action) => _process.Tick(Agenda.Now + firstOf(interval), interval, () =>
        {
            action();
            return true;
        });
    }

    private void Spread(Rumour rumour)
    {
        _broadcasts.RemoveAll(old => old.Rumour.About == rumour.About && old.Sent is null);
        _broadcasts.Add(new(rumour));
    }

    private void Pass()
    {
        if (_broadcasts.Count == 0)
        {
            return;
        }

        int repeats = RepeatsPerDigit * Members.Recent.Count().ToString(CultureInfo.InvariantCulture).Length;
        int[] listeners = Agenda.Pick(Members.Others(GossipStatus.Failed), Listeners);
        foreach (Broadcast broadcast in _broadcasts.ToArray())
        {
            foreach (int listener in listeners.Take(repeats - broadcast.Repeats))
            {
                broadcast.Repeats++;
                _wires.Send(_process.Number, listener, agent => agent.Gossip.Members.Hear(broadcast.Rumour));
            }

            if (broadcast.Repeats >= repeats)
            {
                _broadcasts.Remove(broadcast);
                broadcast.Sent?.Invoke();
            }
        }
    }

    // The probability limits the cluster-wide attempts to about one per failed server. The interval starts when an attempt
    // ends, so attempts are a minute apart while packets are dropped.
    private void Reconnect()
    {
        int[] failed = [.. Members.All.Where(static one => one.Status == GossipStatus.Failed).Select(static one => one.About)];
        int alive = Members.All.Count(static one => one.Status <= GossipStatus.Suspect);
        if (Agenda.Below(Math.Max(1, alive)) < failed.Length)
        {
            Exchange(failed[Agenda.Below(failed.Length)], _ => Later());
        }
        else
        {
            Later();
        }

        void Later() => _process.After(_reconnectInterval, Reconnect);
    }

    private void Exchange(int other, Action<bool>? ended = null) => _wires.Dial(_process, other, agent =>
    {
        Rumour[] theirs = agent.Gossip.Members.Shared;
        agent.Gossip.Merge(Members.Shared);
        return () =>
        {
            Merge(theirs);
            ended?.Invoke(true);
        };
    }, () => ended?.Invoke(false));

    // A failure reported by another server only makes the member suspect. That includes autopilot's forced leave of a failed
    // server.
    private void Merge(Rumour[] list) => Array.ForEach(list, rumour => Members.Hear(
        rumour.Status is GossipStatus.Suspect or GossipStatus.Failed
            || (rumour is { Status: GossipStatus.Left, IsLeaving: false }
                && Members.Of(rumour.About)?.Status < GossipStatus.Failed)
            ? rumour with { Status = GossipStatus.Suspect, From = _process.Number }
            : rumour));

    private sealed class Broadcast(Rumour rumour)
    {
        public Rumour Rumour => rumour;

        public int Repeats { get; set; }

        public Action? Sent { get; set; }
    }
}
