using RaftSim.DotNext;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>The engine of one server in a <see cref="SteppedCluster"/>, with a minimal server loop.</summary>
internal sealed class SteppedServer
{
    public SteppedServer(EngineHost host, ConsensusStart start, EngineServices services)
    {
        Host = host;
        DotNextEngine engine = new() { NodeOpened = Instrument };
        Engine = new(start, services, engine);
    }

    public EngineHost Host { get; }

    public DotNextConsensus Engine { get; }

    public DotNextNode Node => Host.Node;

    public bool IsStarted => Node is { IsStarted: true };

    public ServerId Id => EngineHost.IdOf(Host.Number);

    public string Name => Node.Name ?? throw new InvalidOperationException("the node has not started");

    /// <summary>Passed by each of DotNext's requests from a leader, also without entries.</summary>
    public HookGate Requests { get; } = new();

    /// <summary>Whether the state machine keeps up with the delivered entries.</summary>
    public bool Applies { get; set; } = true;

    /// <summary>Whether its server loop is stopped, and the messages to it are lost. DotNext's threads continue.</summary>
    public bool IsFrozen { get; set; }

    public List<RaftMessage> Sent { get; } = [];

    public List<LogEntry> Delivered { get; } = [];

    public List<ReadReady> Reads { get; } = [];

    public SnapshotOffer? Offer { get; private set; }

    /// <summary>Runs one iteration of the server loop, and returns the messages to send.</summary>
    public List<RaftMessage> Step(MonoTime now)
    {
        List<RaftMessage> messages = [];
        Sync(now);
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
                Host.Disk.Append(write);
                Sync(now);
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

    /// <summary>Runs the disk, without the rest of the server loop.</summary>
    public void Sync(MonoTime now)
    {
        Host.Now = now;
        if (Node is not null)
        {
            Host.Sync();
            Node.CommitIfLeader();
        }
    }

    public void OpenGates()
    {
        Requests.Open();
        Host.DiskHangs = false;
        Host.ReleaseMemberLists();
    }

    private void Instrument(DotNextNode node)
    {
        Host.Node = node;
        node.OnLeaderContact += Requests.Pass;
    }
}
