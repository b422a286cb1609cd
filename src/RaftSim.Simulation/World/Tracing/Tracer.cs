using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

/// <summary>Maintains the text trace, the recording and the trace hash of a run.</summary>
internal sealed class Tracer(SimWorld world)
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
            world.Network.Recorded = value?.Messages;

            // Only recorded decisions show which fault has which effect.
            world.Decisions ??= value is null ? null : new DecisionLog();
            HearFates();
        }
    }

    /// <inheritdoc cref="SimWorld.Trace"/>
    public TextWriter? Trace
    {
        get;
        set
        {
            field = value;
            HearFates();
        }
    }

    /// <summary>Reports an external event, such as a fault, as opposed to an action of its servers.</summary>
    public void Say(string what)
    {
        Trace?.Write($"{world.Now} {what}\n");
        world.Course.Stage?.Teller?.Said(what);
        Record?.Said(what, world.Filter.Cause is int place ? world.Decisions?.Entries[place].Decision : null);
        if (world.Filter.Cause is int cause)
        {
            world.Decisions?.Tell(cause, world.Now, what);
        }
    }

    public void Say(SimServer server, string what) => Say($"s{server.Number} {what}");

    public void Tell(SimServer server, string what) => Trace?.Write($"{world.Now} s{server.Number} {what}\n");

    public void TellMessage(SimServer server, int from, in Envelope envelope)
    {
        if (Trace is null)
        {
            return;
        }

        if (envelope.Message.Kind != ServerMessageKind.Raft)
        {
            Tell(server, $"<- s{from} {envelope.Message.Kind}");
            return;
        }

        ref readonly RaftMessage raft = ref envelope.Message.Raft;
        string reject = raft.Reject ? $" rejected hint {raft.Hint}" : "";
        string entries = raft.Entries.Length > 0 ? $" entries {raft.Entries.Length}" : "";
        Tell(server, $"<- s{from} {raft.Kind} term {raft.Term} index {raft.Index}@{raft.LogTerm} commit {raft.Commit}"
            + entries + reject);
    }

    public void TellChange(SimServer server, in ServerObservation seen)
    {
        Record?.Changed(seen);
        if (Trace is not null)
        {
            Tell(server, $"is {seen.Now.Role} in term {seen.Now.Term}, log to {seen.Now.LastIndex}@{seen.Now.LastTerm}, durable "
                + $"{seen.Now.DurableIndex}, committed {seen.Now.Commit}");
        }
    }

    public static string NameOf(in Envelope envelope) => envelope.Message.Kind == ServerMessageKind.Raft
        ? envelope.Message.Raft.Kind.ToString()
        : envelope.Message.Kind.ToString();

    public static string Gist(ServerRequest request) => request switch
    {
        ProposeRequest { Session: null } propose => $"a command of {propose.Payload.Length} bytes",
        ProposeRequest { Session: { } session } => $"command {session}",
        TransferLeadershipRequest transfer => $"transfer leadership to {transfer.Id ?? transfer.Address ?? "the best voter"}",
        RemoveServerRequest remove => $"remove {remove.Id ?? remove.Address}",
        QueryRequest query => query.Stale ? "a stale query" : "a query",
        _ => request.GetType().Name,
    };

    // A message is hashed when it is sent, even if the network refuses or loses it.
    public void NoteSent(int from, in Envelope envelope)
    {
        Mix(from);
        Mix(_digest.Of(envelope));
    }

    /// <summary>Adds the run of another world, which a fault has created, to the hash.</summary>
    public void Include(SimWorld other) => Mix(unchecked((ulong)other.Tracer.Hash));

    /// <summary>Adds a value to the hash.</summary>
    public void Mix(ulong value) => _trace.Add(value);

    /// <inheritdoc cref="Mix(ulong)"/>
    public void Mix(long value) => _trace.Add(value);

    // The network reports the outcome of each message only while tracing or recording.
    private void HearFates() => world.Network.Told = Trace is null && Record is null ? null : TellFate;

    private void TellFate(int from, int to, in Envelope envelope, string what)
    {
        Trace?.Write($"{world.Now} s{from} -> s{to} {NameOf(envelope)} {what}\n");
        Record?.Messages.Befell(from, to, envelope, what);
    }
}
