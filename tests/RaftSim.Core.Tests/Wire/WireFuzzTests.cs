using System.Buffers;
using RaftSim.Server;
using RaftSim.Testing;
using RaftSim.Wire;

namespace RaftSim.Core.Tests.Wire;

/// <summary>Gives corrupt bytes to everything that decodes what another server has encoded.</summary>
public sealed class WireFuzzTests
{
    private static readonly Fuzz _fuzz = new(BytesPerByte: 200, FixedBytes: 64 << 10) { Count = 10_000 };

    public static TheoryData<ServerMessageKind> Kinds => [.. EnvelopeSamples.Kinds];

    [Theory]
    [MemberData(nameof(Kinds))]
    public void Any_message_gives_an_envelope_or_a_one_line_error(ServerMessageKind kind)
    {
        WireDecoder decoder = new();
        _fuzz.Bytes(
            Samples(samples => WireRoundTripTests.Encode(samples.Envelope(kind))),
            bytes => decoder.TryDecode(bytes, out _, out string error) ? null : error);
    }

    [Fact]
    public void Any_command_is_decoded_or_refused() => _fuzz.Bytes(
        Samples(static samples => WireCodec.EncodeCommand(samples.ClusterCommand()).ToArray()),
        static bytes => Refusal(() => WireCodec.DecodeCommand(bytes)));

    // The same for a configuration. Its refusals may name an id, which terminals and logs escape.
    [Fact]
    public void Any_configuration_is_decoded_or_refused() => _fuzz.Bytes(
        Samples(static samples => WireCodec.Configurations.Encode(samples.Configuration()).ToArray()),
        static bytes => Refusal(() => WireCodec.Configurations.Decode(bytes)) is { } line ? GoText.Quote(line) : null);

    // The same for the content of a snapshot with settings, ACL records and client sessions, which arrives in pieces.
    [Fact]
    public void Any_snapshot_is_restored_or_refused() => _fuzz.Bytes([Snapshot()], static bytes => Refusal(() =>
    {
        using ReplicatedStateSink restore = new ReplicatedState().BeginRestore(new SessionMachine(Echo()));
        foreach (byte[] piece in bytes.Chunk(50))
        {
            restore.Write(piece);
        }

        restore.Commit();
    }));

    [Theory]
    [InlineData(ServerMessageKind.Announcement, 0x2A)]
    [InlineData(ServerMessageKind.StatsRequest, 0x7A)]
    public void Millions_of_empty_items_are_refused(ServerMessageKind kind, byte tag)
    {
        // The version, and a message of 4,000,000 bytes.
        byte[] head = [WireCodec.Version, (byte)((EnvelopeWire.FieldOf(kind) << 3) | 2), 0x80, 0x92, 0xF4, 0x01];
        byte[] message = [.. head, .. new byte[4_000_000]];
        for (int at = head.Length; at < message.Length; at += 2)
        {
            message[at] = tag;
        }

        long before = GC.GetAllocatedBytesForCurrentThread();
        Assert.False(WireCodec.TryDecode(message, out _, out string error));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, message.Length);
        Assert.Equal("a message with 2000000 items, more than 262144", error);
    }

    [Fact]
    public void Many_small_acl_records_are_restored()
    {
        ClusterRecord[] records = [.. Enumerable.Repeat(new ClusterRecord("a", default, new(1), new(1)), 2 * ProtoItems.Max)];
        SnapshotManifest manifest = new(default, default, null, default, default, default) { Records = records };
        Assert.Equal(records.Length, SnapshotMap.Decode(SnapshotMap.Encode(manifest)).Records.Count);
    }

    private static byte[][] Samples(Func<EnvelopeSamples, byte[]> encode) =>
        [.. Enumerable.Range(0, 200).Select(seed => encode(new((ulong)seed))).Where(static bytes => bytes.Length < 2_000)];

    private static string? Refusal(Action decode)
    {
        try
        {
            decode();
            return null;
        }
        catch (InvariantException e)
        {
            return e.Message;
        }
    }

    private static byte[] Snapshot()
    {
        ReplicatedState state = new();
        SessionMachine machine = new(Echo());
        ClusterCommand[] commands =
        [
            Session(SessionVerb.Open, default),
            Session(SessionVerb.Open, default),
            Session(SessionVerb.Propose, new(new(1), 1, 1)),
            Session(SessionVerb.Propose, new(new(1), 2, 1)),
            new InitializeAutopilotCommand(new()) { Id = default, Time = default },
            new WriteRecordsCommand([new("a", "value"u8.ToArray()), new("b", new byte[1])]) { Id = default, Time = default },
        ];
        for (int i = 0; i < commands.Length; i++)
        {
            if (state.Apply(commands[i], new((ulong)i + 1), new(1), out AppliedEntry entry) == CommandEffect.ForStateMachine)
            {
                machine.Apply(entry);
            }
        }

        Assert.Equal(2, machine.SessionCount);
        using ISnapshotSource source = state.Capture(machine, new(1), default)!;
        ArrayBufferWriter<byte> bytes = new();
        while (source.Read(bytes.GetSpan(1_000)) is > 0 and var read)
        {
            bytes.Advance(read);
        }

        return bytes.WrittenSpan.ToArray();

        static SessionCommand Session(SessionVerb verb, SessionNumber number) =>
            new(new(verb, number, Duration.Seconds(60), default), "answer"u8.ToArray()) { Id = default, Time = default };
    }

    private static StubStateMachine Echo() =>
        new() { OnApply = static (entry, result) => result.Write(entry.Payload.Span), SnapshotBytes = 0 };
}
