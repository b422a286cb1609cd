using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

/// <summary>Maintains the text trace, the recording and the trace hash of a run.</summary>
internal sealed class Tracer(World world)
{
    private readonly OutputDigest _digest = new();
    private TraceHash _trace;

    /// <summary>The hash of all that has happened.</summary>
    public UInt128 Hash => _trace.Value;

    /// <inheritdoc cref="SimWorld.Record"/>
    public RunRecord? Record
    {
        get;
        set
        {
            value?.Begin(world);
            field = value;
            world.Network.Recorder = value?.Messages;

            // Only recorded decisions show which fault has which effect.
            if (value is not null)
            {
                world.Filter.Decisions ??= new DecisionLog();
            }

            UpdateNetworkHook();
        }
    }

    /// <inheritdoc cref="SimWorld.Trace"/>
    public TextWriter? Trace
    {
        get;
        set
        {
            field = value;
            UpdateNetworkHook();
        }
    }

    /// <summary>Reports an external event, such as a fault, as opposed to an action of its servers.</summary>
    public void Report(WorldEvent raised)
    {
        string message = raised.Text;
        Trace?.Write($"{world.Now} {message}\n");
        if (raised.Kind != WorldEventKind.RequestReceived)
        {
            world.History.AddStep(message);
        }

        world.Listeners.Logged?.Invoke(raised);
        DecisionLog? decisions = world.Filter.Decisions;
        Record?.RecordWorldEvent(raised, world.Filter.Cause is int index ? decisions?.Entries[index].Decision : null);
        if (world.Filter.Cause is int cause)
        {
            decisions?.AddEffect(cause, world.Now, message);
        }
    }

    /// <summary>Reports a fault or its end. One without effect is published, but not traced.</summary>
    public void ReportChange(bool hasEffect, WorldEvent raised)
    {
        if (hasEffect)
        {
            Report(raised);
        }
        else
        {
            world.Listeners.Logged?.Invoke(raised);
        }
    }

    public void Log(SimServer server, string message) => Trace?.Write($"{world.Now} s{server.Number} {message}\n");

    public void LogMessage(SimServer server, int from, in Envelope envelope)
    {
        if (Trace is null)
        {
            return;
        }

        if (envelope.Message.Kind != ServerMessageKind.Raft)
        {
            Log(server, $"<- s{from} {envelope.Message.Kind}");
            return;
        }

        ref readonly RaftMessage raft = ref envelope.Message.Raft;
        string reject = raft.Reject ? $" rejected hint {raft.Hint}" : "";
        string entries = raft.Entries.Length > 0 ? $" entries {raft.Entries.Length}" : "";
        Log(server, $"<- s{from} {raft.Kind} term {raft.Term} index {raft.Index}@{raft.LogTerm} commit {raft.Commit}"
            + entries + reject);
    }

    public void LogChange(SimServer server, in ServerObservation seen)
    {
        Record?.RecordChange(seen);
        if (Trace is not null)
        {
            Log(server, $"is {seen.Now.Role} in term {seen.Now.Term}, log to {seen.Now.LastIndex}@{seen.Now.LastTerm}, durable "
                + $"{seen.Now.DurableIndex}, committed {seen.Now.Commit}");
        }
    }

    public static string NameOf(in Envelope envelope) => envelope.Message switch
    {
        { Kind: not ServerMessageKind.Raft and var kind } => kind.ToString(),
        { Raft.Kind: RaftMessageKind.None } => "a segment",
        { Raft.Kind: var kind } => kind.ToString(),
    };

    public static string Summarize(ServerRequest request) => request switch
    {
        ProposeRequest { Key: { } key } propose => $"a command of {propose.Payload.Length} bytes with the key \"{key.Value}\"",
        ProposeRequest { Session: null } propose => $"a command of {propose.Payload.Length} bytes",
        ProposeRequest { Session: { } session } => $"command {session}",
        TransferLeadershipRequest transfer => $"transfer leadership to {transfer.Id ?? transfer.Address ?? "the best voter"}",
        RemoveServerRequest remove => $"remove {remove.Id ?? remove.Address}",
        QueryRequest query => query.Stale ? "a stale query" : "a query",
        _ => request.GetType().Name,
    };

    // A message is hashed when it is sent, even if the network refuses or loses it.
    public void RecordSent(int from, in Envelope envelope)
    {
        Mix(from);
        Mix(_digest.Of(envelope));
    }

    /// <summary>Adds the run of another world, which a fault has created, to the hash.</summary>
    public void Include(World other) => Mix(unchecked((ulong)other.Tracer.Hash));

    /// <summary>Adds a value to the hash.</summary>
    public void Mix(ulong value) => _trace.Add(value);

    /// <inheritdoc cref="Mix(ulong)"/>
    public void Mix(long value) => _trace.Add(value);

    // The network reports the outcome of each message only while tracing or recording.
    private void UpdateNetworkHook() => world.Network.OnOutcome = Trace is null && Record is null ? null : LogOutcome;

    private void LogOutcome(int from, int to, in Envelope envelope, string message)
    {
        Trace?.Write($"{world.Now} s{from} -> s{to} {NameOf(envelope)} {message}\n");
        Record?.Messages.RecordOutcome(from, to, envelope, message);
    }
}
