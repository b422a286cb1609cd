using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Faults;

/// <summary>
/// Widens race windows: holds a cluster in a state that usually passes within milliseconds or needs several faults in a row, and
/// lets clients and operators use it meanwhile. Many rules of Raft matter only there.
/// </summary>
internal sealed class TightSpots(FaultStrike strike, int leader)
{
    // More commands than this would make an injection expensive.
    private const ulong CompactionEntriesMax = 110;

    // The next leader also commits what other clients have sent meanwhile, and the tail must reach beyond that.
    private const int TailEntries = 100;

    // The log allocates space in steps of this size.
    private const int StepBytes = 1 << 20;
    private const int LargeCommandBytes = 32 << 10;

    private readonly SimWorld _world = strike.World;
    private readonly ServerOptions _options = strike.World.At(leader).Options;

    public static FaultCatalogue.Entry[] All => [new(FaultKind.TightSpot, 25, Strike, PerMille: 500)];

    private Duration Timeout => _options.ElectionTimeout;

    private static void Strike(FaultStrike strike)
    {
        if (strike.World.Leader is int leader && new TightSpots(strike, leader).Possible() is [_, ..] spots)
        {
            // The windows rotate, so that a few injections cover them all.
            spots[(int)(unchecked(strike.World.Seed + strike.Decision.Number) % (ulong)spots.Count)]();
            strike.Fired();
        }
    }

    private List<Action> Possible()
    {
        if (strike.Decision.Number == 1 && _options.SegmentBytes is > StepBytes and <= 2 * StepBytes)
        {
            return [OutgrowSpace];
        }

        int voters = _world.Status(leader).Configuration.VoterCount;
        List<Action> spots = voters > 1 ? [ChangeBeforeCommit, () => strike.Set(new Comeback(strike, leader, Successor()))] : [];
        if (voters > 1 && strike.Budget.MayRemove())
        {
            spots.Add(HalfRemove);
        }

        if (voters > 2 && _options.ReadLease)
        {
            // It is listed twice, because any other fault easily spoils its order of events.
            spots.AddRange([MissElection, MissElection]);
        }

        if (voters > 2 && _options.SnapshotEntries + _options.TrailingEntries <= CompactionEntriesMax)
        {
            spots.AddRange([() => LeaveBehind(leader), () => LeaveBehind(strike.Other(leader))]);
        }

        return spots;
    }

    // The next leader hears from all servers, but cannot commit its first entry. It receives reads, a write and a membership
    // change.
    private void ChangeBeforeCommit()
    {
        int next = Successor();
        strike.Set(new Once(strike, Timeout, (in seen) => seen.BecameLeader && seen.Server == next, _ =>
        {
            OperatorFaults.TryRemove(strike, next, strike.Other(next));
            strike.Interrogate(next, _options.HeartbeatInterval, strike.Draw);
            strike.Flood(next, 1, 0);
        }));
        HoldEntries([next], Timeout);
        strike.Ask(leader, new TransferLeadershipRequest(null, _world.AddressOf(next).Value));
    }

    // When the leader has stored a removal, mostly its own, it is isolated for long enough to step down and campaign.
    private void HalfRemove()
    {
        LogIndex before = _world.Status(leader).ConfigurationIndex;
        strike.Set(new Once(
            strike, Timeout, (in seen) => seen.Server == leader && seen.Now.ConfigurationIndex > before,
            _ => NetworkFaults.CutOff(strike, leader, (Timeout * 3) + (_options.AnnounceInterval * 3))));
        bool isOwn = strike.Draw.PerMille(StrikeKey.PrefersLeader, 750) || _world.Status(strike.Server).Self.IsNone;
        OperatorFaults.TryRemove(strike, leader, isOwn ? leader : strike.Server);
    }

    // The leader is down during the next election. It learns the term, restarts, and only then gets the vote request.
    private void MissElection()
    {
        Term term = _world.Status(leader).Term;
        strike.KillAndRestart(leader, Timeout * 3);
        HoldEntries([.. AllBut(leader)], Timeout * 3);
        strike.Set(new Once(strike, Timeout * 3, static (in seen) => seen.BecameLeader, _ => _world.Restart(leader)));
        strike.Set(new LateBallot(strike, leader));
        strike.Set(new Once(
            strike, Timeout * 4, (in seen) => seen.Server == leader && seen.Now.Term > term,
            _ => strike.Later(_world.Options.Disk.SyncMax * 3, () => strike.KillAndRestart(leader, Duration.Milliseconds(1)))));
    }

    // A server accepts commands but receives no messages, until another leader has compacted its log past them. A deposed leader
    // then has a long log tail that conflicts with the snapshot. A follower's commands are included in the snapshot.
    private void LeaveBehind(int server)
    {
        int entries = (int)(_options.SnapshotEntries + _options.TrailingEntries) + 1;
        Duration span = Timeout * 5;
        List<(int From, int To)> inward = [.. AllBut(server).Select(from => (from, server))];
        Action mend = server == leader
            ? NetworkFaults.CutOff(strike, server, span)
            : NetworkFaults.CutFor(strike, [server], inward, span);
        strike.Flood(server, server == leader ? entries + TailEntries : 2, 0);
        if (server != leader)
        {
            strike.Later(_options.HeartbeatInterval, () => strike.Ask(leader, new TransferLeadershipRequest(null, null)));
        }

        strike.Set(new Once(strike, span, static (in seen) => seen.BecameLeader, next =>
        {
            LogIndex last = _world.Status(next).LastIndex;
            strike.Flood(next, entries, 1);
            strike.When(() => _world.Status(next).LogStart.Index >= last, span, () =>
            {
                mend();
                if (server == leader)
                {
                    HinderFetch(server, next);
                }
            });
        }));
    }

    // While a server fetches a snapshot, its disk is full, or it is slow and the leader changes.
    private void HinderFetch(int server, int sender)
    {
        switch (strike.Draw.Below(SpotKey.Hindrance, 3))
        {
            case 0:
                FillDisk(server, Timeout);
                break;
            case 1:
                _world.SlowDisk(server, 64);
                strike.Impairs([server], () => _world.SlowDisk(server, 1), Timeout * 2);
                strike.Later(Timeout / 2, () => strike.Ask(sender, new TransferLeadershipRequest(null, null)));
                break;
        }
    }

    // The logs outgrow the space that was allocated in advance, and then their segments. One disk may be full meanwhile.
    private void OutgrowSpace()
    {
        if (strike.Draw.PerMille(SpotKey.IsFull, 500))
        {
            FillDisk(strike.Server, strike.Span);
        }

        strike.Flood(leader, (int)(_options.SegmentBytes / LargeCommandBytes), LargeCommandBytes);
    }

    private void FillDisk(int server, Duration span)
    {
        _world.FillDisk(server, isFull: true);
        strike.Impairs([server], () => _world.FillDisk(server, isFull: false), span);
    }

    // Some servers cannot send entries for a while. Heartbeats and votes arrive.
    private void HoldEntries(int[] senders, Duration span)
    {
        Turn(isStalled: true);
        string links = $"links from s{string.Join(", s", senders)}";
        _world.Say($"{links} block bulk traffic");
        strike.Impairs(senders, () =>
        {
            Turn(isStalled: false);
            _world.Say($"{links} are back to normal");
        }, span);

        void Turn(bool isStalled)
        {
            foreach (int from in senders)
            {
                foreach (int to in AllBut(from))
                {
                    _world.Network.StallBulk(from, to, isStalled);
                }
            }
        }
    }

    private int Successor() => strike.Shuffled().FirstOrDefault(
        server => server != leader && _world.Status(leader).Configuration.IsVoter(_world.Status(server).Self), leader);

    private IEnumerable<int> AllBut(int server) => Enumerable.Range(0, _world.ServerCount).Where(other => other != server);

    // Fires once, right after the step in which a server meets a condition, if that happens before the timeout.
    private sealed class Once(FaultStrike strike, Duration within, Once.Sign isAwaited, Action<int> act) : ILookout
    {
        private readonly Duration _end = strike.World.Now + within;
        private bool _isOver;

        public delegate bool Sign(in ServerObservation seen);

        public void Notice(in ServerObservation seen)
        {
            if (!_isOver && strike.World.Now < _end && isAwaited(seen))
            {
                _isOver = true;
                int server = seen.Server;
                strike.Later(Duration.Zero, () => act(server));
            }
        }

        public void End() => _isOver = true;
    }

    // Replays the latest vote request to a server, whenever that server has started in the term of the request.
    private sealed class LateBallot(FaultStrike strike, int server) : ILookout
    {
        private (int From, Envelope Envelope)? _request;

        public void Sent(int from, in Envelope envelope)
        {
            if (envelope.Message is { Kind: ServerMessageKind.Raft, Raft.Kind: RaftMessageKind.Vote }
                && envelope.ToAddress == strike.World.AddressOf(server))
            {
                _request = (from, envelope);
            }
        }

        public void Notice(in ServerObservation seen)
        {
            if (seen.Server == server && seen.Before.Term == Term.Zero && _request is var (from, envelope)
                && seen.Now.Term == envelope.Message.Raft.Term)
            {
                strike.World.Network.TryRepeat(from, server, envelope);
            }
        }

        public void End() => _request = null;
    }

    // Draw keys for a race window. Key 5 is reserved: it decides how a removal names its server.
    private abstract class SpotKey : LookoutKey
    {
        public const ushort Hindrance = 6;
        public const ushort IsFull = 7;
    }
}
