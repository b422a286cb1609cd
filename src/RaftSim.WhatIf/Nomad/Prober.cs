namespace RaftSim.WhatIf.Nomad;

/// <summary>
/// The SWIM failure detector. Every 5 s it probes the next server in a shuffled round, and suspects a server that acks neither
/// the direct probe nor the indirect probes through three others. Source: the behaviour of memberlist, with its WAN settings.
/// </summary>
/// <param name="process">The server's process.</param>
/// <param name="members">Its member list.</param>
/// <param name="network">The network.</param>
internal sealed class Prober(AgentProcess process, GossipView members, NomadNetwork network)
{
    private const int IndirectProbes = 3;

    private static readonly Duration _directTimeout = Duration.Seconds(3);

    private Queue<int> _round = [];
    private bool _isBusy;
    private bool _isDue;

    /// <summary>The probe interval.</summary>
    public static Duration Interval { get; } = Duration.Seconds(5);

    /// <summary>Starts to probe.</summary>
    /// <param name="first">The time of the first probe.</param>
    /// <param name="isMidRound">Whether to start at a random position in a round, like a long-running server.</param>
    public void Begin(Duration first, bool isMidRound)
    {
        int[] others = [.. members.Others(GossipStatus.Suspect)];
        int remaining = isMidRound && others.Length > 0 ? process.Scheduler.Below(others.Length) : 0;
        _round = new(process.Scheduler.Pick(others, remaining));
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
        int? target = NextLiveTarget();
        if (target is null)
        {
            members.ReapDead();
            _round = new(process.Scheduler.Pick(members.Others(GossipStatus.Suspect), int.MaxValue));
            target = NextLiveTarget();
        }

        if (target is int server)
        {
            Probe(members.Of(server)!);
        }
    }

    private int? NextLiveTarget()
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
    private void Probe(GossipUpdate target)
    {
        int self = process.Number;
        GossipUpdate suspicion = target with { Status = GossipStatus.Suspect, From = self };
        bool isDone = false;
        int missedNacks = 0;
        int[] relays = [];
        _isBusy = true;
        Ping(self, target.Status == GossipStatus.Suspect ? suspicion : null, () => Finish(-1));
        process.After(_directTimeout, () =>
        {
            if (!isDone)
            {
                relays = process.Scheduler.Pick(members.Others(GossipStatus.Alive).Except([target.Subject]), IndirectProbes);
            }

            missedNacks = relays.Length;
            Array.ForEach(relays, PingThrough);
            Ping(self, null, () => Finish(-1));
        });
        process.After(Interval * (members.HealthScore + 1), () =>
        {
            if (!isDone)
            {
                members.Handle(suspicion);
                Finish(relays.Length > 0 ? missedNacks : 1);
            }
        });

        void PingThrough(int relay) => network.Send(self, relay, agent =>
        {
            Ping(relay, null, SendAck);
            agent.Process.After(_directTimeout, SendNack);

            void SendAck() => network.Send(relay, self, _ => Finish(-1));
            void SendNack() => network.Send(relay, self, _ => missedNacks--);
        });

        void Ping(int from, GossipUpdate? update, Action acked) => network.Send(from, target.Subject, agent =>
        {
            if (update is not null)
            {
                agent.Gossip.Members.Handle(update);
            }

            network.Send(target.Subject, from, _ => acked());
        });

        void Finish(int healthDelta)
        {
            if (!isDone && process.IsRunning)
            {
                isDone = true;
                _isBusy = false;
                members.HealthScore += healthDelta;
                Next();
            }
        }
    }
}
