using RaftSim.Raft;
using RaftSim.Wire;

namespace RaftSim.Benchmarks;

/// <summary>
/// A group of Raft engines that are connected by one queue. There is no codec and no checker, disk writes complete immediately,
/// and time advances only when the caller advances it. All outputs of an engine are drained after every input, so each proposal
/// and each response is sent separately.
/// </summary>
internal sealed class CoreGroup
{
    private static readonly byte[] _payload = new byte[64];

    private readonly RaftNode[] _nodes;
    private readonly ServerId[] _ids;
    private readonly MessageQueue _network = new();
    private readonly Proposal[] _batch;
    private MonoTime _now;

    /// <summary>Creates a group of voters that know each other and have no leader.</summary>
    public CoreGroup(int voters, ulong seed, int batch = 1)
    {
        _nodes = new RaftNode[voters];
        _ids = new ServerId[voters];
        _batch = new Proposal[batch];
        Array.Fill(_batch, new Proposal(_payload));
        ConfiguredServer[] servers = new ConfiguredServer[voters];
        Prng prng = new(seed);
        for (int i = 0; i < voters; i++)
        {
            // These ids are as long as real ones, because comparing them is part of the work.
            _ids[i] = new ServerId($"1e0f2a64-5d1c-4c8f-9f4e-0a2b3c4d5e{i:x2}");
            servers[i] = new(_ids[i], new ServerAddress($"host{i}:4647"), new DiskId(1, (ulong)i), Suffrage.Voter, new(1));
        }

        LogEntry first = new(
            new(1), new(1), EntryKind.Configuration, WireCodec.Configurations.Encode(new Configuration(servers)));
        for (int i = 0; i < voters; i++)
        {
            RaftOptions options = new() { Self = _ids[i], Codec = WireCodec.Configurations };
            RecoveredState recovered = new() { HardState = new HardState(new(1), default), Entries = [first] };
            _nodes[i] = new RaftNode(options, recovered, prng.Derive((ulong)i), _now);
        }
    }

    /// <summary>The leader's index in the group. Only valid after <see cref="Elect"/>.</summary>
    public int Leader { get; private set; }

    /// <summary>The number of delivered messages.</summary>
    public int Delivered { get; private set; }

    /// <summary>The number of commands that the leader has reported as committed since its election.</summary>
    public int Committed { get; private set; }

    /// <summary>Lets election timers expire until a leader has committed the first entry of its term on all servers.</summary>
    public void Elect()
    {
        while (!FindLeader())
        {
            MonoTime next = MonoTime.Never;
            foreach (RaftNode node in _nodes)
            {
                next = MonoTime.Min(next, node.NextDeadline);
            }

            TickAll(next);
            Deliver();
        }

        Committed = 0;
    }

    /// <summary>Proposes one batch to the leader, and sends the resulting messages.</summary>
    public void Propose()
    {
        ProposeOutcome outcome = _nodes[Leader].Propose(_batch, _now);
        Require(outcome.IsAccepted);
        Pump(Leader);
    }

    /// <summary>Delivers messages until the queue is empty.</summary>
    public void Deliver()
    {
        while (DeliverOne())
        {
        }
    }

    /// <summary>Delivers the oldest message, if any.</summary>
    public bool DeliverOne()
    {
        if (!_network.TryTake(out RaftMessage message))
        {
            return false;
        }

        int to = Array.IndexOf(_ids, message.To);
        _nodes[to].Step(message, _now);
        Delivered++;
        Pump(to);
        return true;
    }

    /// <summary>Advances every engine by one heartbeat interval, and delivers the resulting messages.</summary>
    public void TickOnce()
    {
        TickAll(_now + Duration.Milliseconds(100));
        Deliver();
    }

    /// <summary>Throws if the group did not do what the benchmark measures, because the result would be wrong.</summary>
    public static void Require(bool condition)
    {
        if (!condition)
        {
            throw new InvalidOperationException("the group did not do what is measured");
        }
    }

    private void TickAll(MonoTime now)
    {
        _now = now;
        for (int i = 0; i < _nodes.Length; i++)
        {
            _nodes[i].Tick(now);
            Pump(i);
        }
    }

    private bool FindLeader()
    {
        Leader = Array.FindIndex(_nodes, node => node.Status is { Role: RaftRole.Leader, HasCommittedThisTerm: true });
        return Leader >= 0;
    }

    private void Pump(int index)
    {
        RaftNode node = _nodes[index];
        while (node.TryTakeReady(out Ready ready))
        {
            foreach (ref readonly RaftMessage message in ready.Messages)
            {
                _network.Add(message);
            }

            LogIndex applied = default;
            foreach (ReadOnlyMemory<LogEntry> slice in ready.Committed)
            {
                applied = slice.Span[^1].Index;
                Committed += index == Leader ? slice.Length : 0;
            }

            ulong written = ready.Write?.Sequence ?? 0;
            if (written > 0)
            {
                node.WriteCompleted(written, _now);
            }

            if (applied > LogIndex.Zero)
            {
                node.Applied(applied, _now);
            }
        }
    }
}
