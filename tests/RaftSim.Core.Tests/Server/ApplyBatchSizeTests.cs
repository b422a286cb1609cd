using RaftSim.Server;
using RaftSim.Simulation;
using RaftSim.Storage;

namespace RaftSim.Core.Tests.Server;

/// <summary>How many entries a server passes to its state machine at a time.</summary>
public sealed class ApplyBatchSizeTests
{
    private const int Commands = 2_500;

    private readonly Queue<ulong> _wakes = new();
    private readonly Queue<ServerInput> _inputs = new();
    private readonly List<int> _batchSizes = [];
    private readonly List<ulong> _applied = [];
    private readonly SimDisk _disk;
    private MonoTime _now = new(1);

    public ApplyBatchSizeTests() =>
        _disk = new SimDisk(new Prng(1), new SimDiskOptions(), (wake, _) => _wakes.Enqueue(wake));

    // A long log that is applied again after a restart is not copied into one array of the same size.
    [Fact]
    public void A_long_log_is_applied_completely_and_in_order_in_batches_of_1000()
    {
        ServerNode first = Start(seed: 1);
        for (ulong request = 0; request < Commands; request++)
        {
            _inputs.Enqueue(ServerInput.Requested(request, new ProposeRequest(BitConverter.GetBytes(request))));
            Run(first, steps: 1);
        }

        Run(first, steps: 100);
        ulong[] applied = [.. _applied];
        Assert.Equal(Commands, applied.Length);
        _batchSizes.Clear();
        _applied.Clear();

        Run(Start(seed: 2), steps: 100);

        Assert.Equal(applied, _applied);
        AssertEach(_batchSizes, length => Assert.InRange(length, 1, 1_000));
        Assert.Contains(1_000, _batchSizes);
    }

    private ServerNode Start(ulong seed) => new(
        new ServerOptions
        {
            Name = "s0",
            Address = new("s0:4647"),
            Peers = [new ListedPeer("s0", new("s0:4647"))],
            SnapshotEntries = 1_000_000,
            WallClockOrigin = new WallTime(0),
        },
        new NullTransport(),
        _disk,
        new Stage(this),
        new NullEvents(),
        new Prng(seed),
        _now);

    // Each step lets the next deadline pass and handles everything that follows from it.
    private void Run(ServerNode node, int steps)
    {
        for (int i = 0; i < steps; i++)
        {
            _now = node.NextDeadline == MonoTime.Never || _inputs.Count > 0 ? _now : MonoTime.Max(_now, node.NextDeadline);
            node.Handle([], _now);
            while (_wakes.Count > 0 || _inputs.Count > 0)
            {
                if (_inputs.TryDequeue(out ServerInput input))
                {
                    node.Handle([input], _now);
                }
                else if (_disk.TryComplete(_wakes.Dequeue(), out DiskCompletion completion))
                {
                    node.Handle([ServerInput.DiskCompleted(completion)], _now);
                }
            }
        }
    }

    private sealed class Stage(ApplyBatchSizeTests test) : IApplyStage
    {
        public void Submit(ApplyJob job)
        {
            if (job is ChecksumJob)
            {
                return;
            }

            (ReadOnlyMemory<AppliedEntry> entries, LogIndex through) = Assert.IsType<EntriesJob>(job);
            test._batchSizes.Add(entries.Length);
            List<ApplyResult> results = [];
            foreach (ref readonly AppliedEntry entry in entries.Span)
            {
                test._applied.Add(entry.Index.Value);
                results.Add(new ApplyResult(entry.Index, default));
            }

            test._inputs.Enqueue(ServerInput.Applied(through, results));
        }
    }

    private sealed class NullTransport : ITransport
    {
        public bool TrySend(in Envelope envelope) => false;
    }

    private sealed class NullEvents : IServerEvents
    {
        public void Replied(ulong requestId, ServerReply reply) { }

        public void Raised(in ServerEvent serverEvent) { }
    }
}
