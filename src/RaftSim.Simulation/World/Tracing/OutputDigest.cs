using System.Buffers;
using System.Runtime.InteropServices;
using Google.Protobuf;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Wire;

namespace RaftSim.Simulation;

/// <summary>
/// Digests a server's messages, replies and events for the trace hash. Every field is included, except human-readable strings.
/// Most digests are computed over the wire format, so new fields are included automatically. A test detects any that is not.
/// </summary>
internal sealed class OutputDigest
{
    private readonly ArrayBufferWriter<byte> _encoded = new();
    private readonly Lookup<DiskId, (Announcement, uint)> _announced = new();

    /// <summary>Returns the digest of an id or an address, chained to a previous digest.</summary>
    public static ulong Of(string name, ulong from) => TraceHash.Of(MemoryMarshal.AsBytes(name.AsSpan()), from);

    /// <summary>Returns the digest of an event.</summary>
    public static ulong Of(in ServerEvent serverEvent) => Of(
        serverEvent.Subject.ToString(),
        Fold(
            (ulong)serverEvent.Kind, (ulong)serverEvent.Code.Action, (ulong)serverEvent.Code.Phase,
                (ulong)serverEvent.Code.Reason,
            serverEvent.Term.Value));

    /// <summary>Returns the digest of a reply to a client.</summary>
    public static ulong Of(ServerReply reply) => TextRedactor.Of(reply) switch
    {
        // These are never forwarded, so they have no wire format.
        AgentReply agent => Of(agent),
        JoinReply join => Fold((ulong)join.Joined, (ulong)join.Error.Length, (ulong)join.Warning.Length),
        WatchReply watch => Fold(watch.Through.Value, (ulong)watch.Batches.Count, watch.IsLost ? 1UL : 0UL),
        ServerReply other => Of(RequestMap.To(new ForwardedReply(default, other) { Term = default })),
    };

    /// <summary>Returns the digest of a message and its envelope.</summary>
    public ulong Of(in Envelope envelope)
    {
        // Encoding the envelope and Raft's messages would take a twentieth of a run's time.
        uint crc = With(
            envelope.Message.Kind == ServerMessageKind.Raft ? Of(envelope.Message.Raft) : OfBody(envelope),
            envelope.Cluster.High, envelope.Cluster.Low, envelope.FromDisk.High, envelope.FromDisk.Low, envelope.ToDisk.High,
            envelope.ToDisk.Low, (ulong)envelope.Lane, (ulong)envelope.Message.Kind);
        return With(With(crc, envelope.From.Value, envelope.To.Value), envelope.FromAddress.Value, envelope.ToAddress.Value);
    }

    private static uint Of(in RaftMessage message)
    {
        uint crc = With(
            With(0, message.From.Value, message.To.Value),
            (ulong)message.Kind, message.Term.Value, message.Index.Value, message.LogTerm.Value, message.Commit.Value,
            message.Hint.Value, message.AddedAt.Value, message.Round, message.Refills,
            message.Reject ? 1UL : 0UL, message.IsTransfer ? 1UL : 0UL);
        foreach (ref readonly LogEntry entry in message.Entries.Span)
        {
            crc = Crc32C.Compute(entry.Payload.Span, With(crc, entry.Index.Value, entry.Term.Value, (ulong)entry.Kind));
        }

        return crc;
    }

    // Caches the digest of each server's announcement, which rarely changes.
    private uint OfBody(in Envelope envelope)
    {
        if (envelope.Message.Body is not Announcement announcement)
        {
            return Of(envelope.Message);
        }

        if (!_announced.TryFind(envelope.FromDisk, out (Announcement What, uint Crc) last) || last.What != announcement)
        {
            last = (announcement, Of(envelope.Message));
            _announced[envelope.FromDisk] = last;
        }

        return last.Crc;
    }

    private uint Of(ServerMessage message)
    {
        try
        {
            IMessage body = WireCodec.BodyOf(TextRedactor.Of(message))!;
            int bytes = body.CalculateSize();
            Span<byte> encoded = _encoded.GetSpan(bytes)[..bytes];
            body.WriteTo(encoded);
            return Crc32C.Compute(encoded);
        }
        catch (ArgumentException)
        {
            // No real transport could send it.
            return 0;
        }
    }

    private static uint With(uint crc, params ReadOnlySpan<ulong> numbers) => Crc32C.Compute(MemoryMarshal.AsBytes(numbers), crc);

    private static uint With(uint crc, string? one, string? other) =>
        Crc32C.Compute(MemoryMarshal.AsBytes(other.AsSpan()), Crc32C.Compute(MemoryMarshal.AsBytes(one.AsSpan()), crc));

    private static ulong Of(AgentReply agent)
    {
        RaftStatus status = agent.Status;
        return Of(
            $"{status.Self} {status.Vote} {status.Leader} {status.TransferTarget} {agent.Leader}",
            Fold(
                (ulong)status.Role, status.Term.Value, status.LastIndex.Value, status.LastTerm.Value, status.LogStart.Index.Value,
                status.LogStart.Term.Value, status.Snapshot.Index.Value, status.Snapshot.Term.Value, status.DurableIndex.Value,
                status.Commit.Value, status.HandedOut.Value, status.Applied.Value, status.HasCommittedThisTerm ? 1UL : 0UL,
                status.ConfigurationIndex.Value, Of(WireCodec.Configurations.Encode(status.Configuration).Span),
                unchecked((ulong)(status.LeaderContact?.Nanos ?? -1)), unchecked((ulong)(agent.LeaderContact?.Nanos ?? -1)),
                agent.RecoveredThrough.Value, Of(RosterMap.To(new RosterDelta(0, 0, agent.Members)))));
    }

    private static ulong Of(IMessage message) => Of(message.ToByteArray());

    // The checksum takes a fraction of the time of TraceHash.Of, and there is one for every message.
    private static ulong Of(ReadOnlySpan<byte> bytes) => ((ulong)bytes.Length << 32) | Crc32C.Compute(bytes);

    private static ulong Fold(params ReadOnlySpan<ulong> numbers)
    {
        ulong digest = 0;
        foreach (ulong number in numbers)
        {
            digest = Prng.Hash(digest + 1, number);
        }

        return digest;
    }
}
