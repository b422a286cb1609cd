namespace RaftSim.Simulation.Nomad;

/// <summary>
/// The SWIM failure detector. Every 5 s it probes the next server in a shuffled round, and suspects a server that acks neither
/// the direct probe nor the indirect probes through three others. Source: the behaviour of memberlist, with its WAN settings.
/// </summary>
/// <param name="process">The server's process.</param>
/// <param name="members">Its member list.</param>
/// <param name="wires">The network.</param>
internal sealed class Prober(AgentProcess process, MemberList members, Wires wires)
{
    private const int Helpers = 3;

    private static readonly Duration _directTimeout = Duration.Seconds(3);

    private Queue<int> _round = [];
    private bool _isBusy;
    private bool _isDue;

    /// <summary>The probe interval.</summary>
    public static Duration Interval { get; } = Duration.Seconds(5);

    /// <summary>Starts to probe.</summary>
    /// <param name="first">The time of the first probe.</param>
    /// <param name="isMidway">Whether to start at a random position in a round, like a long-running server.</param>
    public void Begin(Duration first, bool isMidway)
    {
        int[] others = [.. members.Others(GossipStatus.Suspect)];
        _round = new(process.Agenda.Pick(others, isMidway && others.Length > 0 ? process.Agenda.Below(others.Length) : 0));
        process.Tick(first, Interval, () =>
        {
            _isDue = true;
            Next();
            return true;
        });
    }

    private void Next()
    {
        if (_isBusy || !_isDue)
        {
            return;
        }

        _isDue = false;
        int? target = TakeLiving();
        if (target is null)
        {
            members.ForgetDead();
            _round = new(process.Agenda.Pick(members.Others(GossipStatus.Suspect), int.MaxValue));
            target = TakeLiving();
        }

        if (target is int server)
        {
            Probe(members.Of(server)!);
        }
    }

    private int? TakeLiving()
    {
        while (_round.TryDequeue(out int server))
        {
            if (members.Of(server)!.Status <= GossipStatus.Suspect)
            {
                return server;
            }
        }

        return null;
    }

    // A relay's nack arrives after 6 s, too late for a probe with the normal timeout. Every failed probe therefore worsens this
    // server's local health score (Lifeguard), so it detects a second dead server more slowly.
    private void Probe(Rumour target)
    {
        int self = process.Number;
        Rumour accusation = target with { Status = GossipStatus.Suspect, From = self };
        bool isOver = false;
        int silentHelpers = 0;
        int[] helpers = [];
        _isBusy = true;
        Ping(self, target.Status == GossipStatus.Suspect ? accusation : null, () => End(-1));
        process.After(_directTimeout, () =>
        {
            helpers = isOver ? [] : process.Agenda.Pick(members.Others(GossipStatus.Alive).Except([target.About]), Helpers);
            silentHelpers = helpers.Length;
            Array.ForEach(helpers, helper => wires.Send(self, helper, agent =>
            {
                Ping(helper, null, () => wires.Send(helper, self, _ => End(-1)));
                agent.Process.After(_directTimeout, () => wires.Send(helper, self, _ => silentHelpers--));
            }));
            Ping(self, null, () => End(-1));
        });
        process.After(Interval * (members.Doubt + 1), () =>
        {
            if (!isOver)
            {
                members.Hear(accusation);
                End(helpers.Length > 0 ? silentHelpers : 1);
            }
        });

        void Ping(int from, Rumour? rumour, Action answered) => wires.Send(from, target.About, agent =>
        {
            if (rumour is not null)
            {
                agent.Gossip.Members.Hear(rumour);
            }

            wires.Send(target.About, from, _ => answered());
        });

        void End(int doubt)
        {
            if (!isOver && process.IsRunning)
            {
                isOver = true;
                _isBusy = false;
                members.Doubt += doubt;
                Next();
            }
        }
    }
}
