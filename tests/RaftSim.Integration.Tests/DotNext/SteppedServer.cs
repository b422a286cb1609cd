using RaftSim.DotNext;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>The engine of one server in a <see cref="SteppedCluster"/>, with a minimal server loop.</summary>
internal sealed class SteppedServer : IAsyncDisposable
{
    private DotNextNode? _node;

    public SteppedServer(EngineHost host, ConsensusStart start, EngineServices services, ulong protocolLevel)
    {
        Host = host;
        DotNextEngine engine = new() { NodeOpened = Instrument, ProtocolLevel = protocolLevel };
        Engine = new(start, services with { BeforeSync = Syncs.Pass }, engine);
    }

    public EngineHost Host { get; }

    public DotNextConsensus Engine { get; }

    public DotNextNode Node => _node ?? throw new InvalidOperationException("the node is not open");

    public bool IsStarted => _node is { IsStarted: true };

    public ServerId Id => EngineHost.IdOf(Host.Number);

    public string Name => Node.Name ?? throw new InvalidOperationException("the node has not started");

    /// <summary>Passed by each of DotNext's requests from a leader, also without entries.</summary>
    public HookGate Requests { get; } = new();

    /// <summary>Passed before new entries are flushed.</summary>
    public HookGate Syncs { get; } = new();

    /// <summary>Passed when a member list is stored, before the node uses it. No later entry is applied meanwhile.</summary>
    public HookGate MemberLists { get; } = new();

    /// <summary>Whether the state machine keeps up with the delivered entries.</summary>
    public bool Applies { get; set; } = true;

    public List<RaftMessage> Sent { get; } = [];

    public List<LogEntry> Delivered { get; } = [];

    public List<ReadReady> Reads { get; } = [];

    public SnapshotOffer? Offer { get; private set; }

    /// <summary>Runs one iteration of the server loop, and returns the messages to send.</summary>
    public List<RaftMessage> Step(MonoTime now)
    {
        List<RaftMessage> messages = [];
        Engine.Tick(now);
        while (Engine.TryTakeReady(out Ready ready))
        {
            messages.AddRange(ready.Messages);
            Reads.AddRange(ready.Reads);
            Offer = ready.Install ?? Offer;
            foreach (ReadOnlyMemory<LogEntry> entries in ready.Committed)
            {
                Delivered.AddRange(entries.Span);
            }

            if (ready.Write is { } write)
            {
                Engine.WriteCompleted(write.Sequence, now);
            }
        }

        if (Applies)
        {
            Engine.Applied(Engine.Commit, now);
        }

        Assert.Null(Host.Failure);
        Sent.AddRange(messages);
        return messages;
    }

    public void OpenGates()
    {
        Requests.Open();
        Syncs.Open();
        MemberLists.Open();
    }

    public async ValueTask DisposeAsync()
    {
        await Engine.DisposeAsync();
        await Host.DisposeAsync();
    }

    private void Instrument(DotNextNode node)
    {
        _node = node;
        node.Log.OnLeaderContact += Requests.Pass;
        node.Members.ConfigurationChanged += (_, _) =>
        {
            MemberLists.Pass();
            return ValueTask.CompletedTask;
        };
    }
}
