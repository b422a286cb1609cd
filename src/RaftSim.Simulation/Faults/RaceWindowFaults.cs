using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Faults;

/// <summary>
/// Widens race windows: holds a cluster in a state that usually passes within milliseconds or needs several faults in a row, and
/// lets clients and operators use it meanwhile. Many rules of Raft matter only there.
/// </summary>
internal sealed class RaceWindowFaults(FaultContext fault, int leader)
{
    // More commands than this would make an injection expensive.
    private const ulong CompactionEntriesMax = 110;

    // The next leader also commits what other clients have sent meanwhile, and the tail must reach beyond that.
    private const int TailEntries = 100;

    // The log preallocates space in steps of this size.
    private const int PreallocBytes = 1 << 20;
    private const int LargeCommandBytes = 32 << 10;

    private readonly World _world = fault.World;
    private readonly ServerOptions _options = fault.World.At(leader).Options;

    public static FaultCatalogue.Entry[] All => [new(FaultKind.TightSpot, 25, Inject, PerMille: 500)];

    private Duration Timeout => _options.ElectionTimeout;

    private static void Inject(FaultContext fault)
    {
        if (fault.World.Leader is int leader && new RaceWindowFaults(fault, leader).ApplicableWindows() is [_, ..] windows)
        {
            // The windows rotate, so that a few injections cover them all.
            ulong turn = unchecked(fault.World.Seed + fault.Decision.Number);
            Action widen = windows[(int)(turn % (ulong)windows.Count)];
            widen();
            fault.CountEffect();
        }
    }

    private List<Action> ApplicableWindows()
    {
        if (fault.Decision.Number == 1 && _options.SegmentBytes is > PreallocBytes and <= 2 * PreallocBytes)
        {
            return [ExceedPreallocation];
        }

        int voters = _world.Status(leader).Configuration.VoterCount;
        List<Action> windows =
            voters > 1 ? [ChangeBeforeCommit, () => fault.AddTrigger(new ReelectionFault(fault, leader, Successor()))] : [];
        if (voters > 1 && fault.Budget.CanRemove())
        {
            windows.Add(InterruptRemoval);
        }

        if (voters > 2 && _options.ReadLease)
        {
            // It is listed twice, because any other fault easily spoils its order of events.
            windows.AddRange([MissElection, MissElection]);
        }

        if (voters > 2 && _options.SnapshotEntries + _options.TrailingEntries <= CompactionEntriesMax)
        {
            windows.AddRange([() => LagBehindSnapshot(leader), () => LagBehindSnapshot(fault.Other(leader))]);
        }

        return _world.Options.Engine.IsBuiltIn ? windows : [.. windows, .. new DotNextWindows(fault, leader).Applicable(voters)];
    }

    // The next leader hears from all servers, but cannot commit its first entry. It receives reads, a write and a membership
    // change.
    private void ChangeBeforeCommit()
    {
        int next = Successor();
        fault.AddTrigger(new ElectionTrigger(fault, Timeout, ElectionSteps.Won, _ =>
        {
            OperatorFaults.TryRemove(fault, next, fault.Other(next));
            fault.KeepQuerying(next, _options.HeartbeatInterval, fault.Draw);
            fault.Flood(next, 1, 0);
        }) { Server = next });
        StallEntries([next], Timeout);
        fault.Send(leader, new TransferLeadershipRequest(null, _world.AddressOf(next).Value));
    }

    // When the leader has stored a removal, mostly its own, it is isolated for long enough to step down and campaign. A leader
    // of DotNext leaves its own removal to its successor.
    private void InterruptRemoval()
    {
        LogIndex before = _world.Status(leader).ConfigurationIndex;
        fault.AddTrigger(new OneShot(
            fault, Timeout,
            (in seen) => (_world.Options.Engine.IsBuiltIn ? seen.Server == leader : seen.Now.Role == RaftRole.Leader)
                && seen.Now.ConfigurationIndex > before,
            remover => NetworkFaults.IsolateFor(fault, remover, (Timeout * 3) + (_options.AnnounceInterval * 3))));
        bool isOwn = fault.Draw.PerMille(InjectionKey.PrefersLeader, 750) || _world.Status(fault.Server).Self.IsNone;
        OperatorFaults.TryRemove(fault, leader, isOwn ? leader : fault.Server);
    }

    // The leader is down during the next election. It learns the term, restarts, and only then gets the vote request.
    private void MissElection()
    {
        Term term = _world.Status(leader).Term;
        fault.KillAndRestart(leader, Timeout * 3);
        StallEntries([.. AllBut(leader)], Timeout * 3);
        fault.AddTrigger(new OneShot(fault, Timeout * 3, static (in seen) => seen.BecameLeader, _ => _world.Restart(leader)));
        fault.AddTrigger(new LateVoteRequest(fault, leader));
        fault.AddTrigger(new OneShot(
            fault, Timeout * 4, (in seen) => seen.Server == leader && seen.Now.Term > term,
            _ => fault.Later(_world.Options.Disk.SyncMax * 3, () => fault.KillAndRestart(leader, Duration.Milliseconds(1)))));
    }

    // A server accepts commands but receives no messages, until another leader has compacted its log past them. A deposed leader
    // then has a long log tail that conflicts with the snapshot. A follower's commands are included in the snapshot.
    private void LagBehindSnapshot(int server)
    {
        int entries = (int)(_options.SnapshotEntries + _options.TrailingEntries) + 1;
        Duration span = Timeout * 5;
        List<(int From, int To)> inbound = [.. AllBut(server).Select(from => (from, server))];
        Action heal = server == leader
            ? NetworkFaults.IsolateFor(fault, server, span)
            : NetworkFaults.CutFor(fault, [server], inbound, span);
        fault.Flood(server, server == leader ? entries + TailEntries : 2, 0);
        if (server != leader)
        {
            fault.Later(_options.HeartbeatInterval, () => fault.Send(leader, new TransferLeadershipRequest(null, null)));
        }

        fault.AddTrigger(new OneShot(fault, span, static (in seen) => seen.BecameLeader, next =>
        {
            LogIndex last = _world.Status(next).LastIndex;
            fault.Flood(next, entries, 1);
            fault.When(() => _world.Status(next).LogStart.Index >= last, span, () =>
            {
                heal();
                if (server == leader)
                {
                    DisruptFetch(server, next);
                }
            });
        }));
    }

    // While a server fetches a snapshot, its disk is full, or it is slow and the leader changes.
    private void DisruptFetch(int server, int sender)
    {
        switch (fault.Draw.Below(WindowKey.Disruption, 3))
        {
            case 0:
                FillDisk(server, Timeout);
                break;
            case 1:
                _world.Disks.SlowDisk(server, 64);
                fault.Impair([server], () => _world.Disks.SlowDisk(server, 1), Timeout * 2);
                fault.Later(Timeout / 2, () => fault.Send(sender, new TransferLeadershipRequest(null, null)));
                break;
        }
    }

    // The logs outgrow their preallocated space, and then their segments. One disk may be full meanwhile.
    private void ExceedPreallocation()
    {
        if (fault.Draw.PerMille(WindowKey.IsFull, 500))
        {
            FillDisk(fault.Server, fault.Span);
        }

        fault.Flood(leader, (int)(_options.SegmentBytes / LargeCommandBytes), LargeCommandBytes);
    }

    private void FillDisk(int server, Duration span)
    {
        _world.Disks.FillDisk(server, isFull: true);
        fault.Impair([server], () => _world.Disks.FillDisk(server, isFull: false), span);
    }

    // Some servers cannot send entries for a while. Heartbeats and votes arrive.
    private void StallEntries(int[] senders, Duration span)
    {
        SetStalled(isStalled: true);
        string links = $"links from s{string.Join(", s", senders)}";
        _world.Log(WorldEvent.OfNetwork($"{links} block bulk traffic"));
        fault.Impair(senders, () =>
        {
            SetStalled(isStalled: false);
            _world.Log(WorldEvent.OfNetwork($"{links} are back to normal"));
        }, span);

        void SetStalled(bool isStalled)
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

    private int Successor() => fault.Shuffled().FirstOrDefault(
        server => server != leader && _world.Status(leader).Configuration.IsVoter(_world.Status(server).Self), leader);

    private IEnumerable<int> AllBut(int server) => Enumerable.Range(0, _world.ServerCount).Where(other => other != server);

    // Replays the latest vote request to a server, whenever that server has started in the term of the request.
    private sealed class LateVoteRequest(FaultContext fault, int server) : IFaultTrigger
    {
        private (int From, Envelope Envelope)? _request;

        public void Sent(int from, in Envelope envelope)
        {
            if (envelope.Message is { Kind: ServerMessageKind.Raft, Raft.Kind: RaftMessageKind.Vote }
                && envelope.ToAddress == fault.World.AddressOf(server))
            {
                _request = (from, envelope);
            }
        }

        public void Observe(in ServerObservation seen)
        {
            if (seen.Server == server && seen.Before.Term == Term.Zero && _request is var (from, envelope)
                && seen.Now.Term == envelope.Message.Raft.Term)
            {
                fault.World.Network.TryRedeliver(from, server, envelope);
            }
        }

        public void End() => _request = null;
    }

    // Draw keys for a race window. Key 5 is reserved: it decides how a removal names its server.
    private abstract class WindowKey : TriggerKey
    {
        public const ushort Disruption = 6;
        public const ushort IsFull = 7;
    }
}
