using System.Buffers;
using System.Text;
using System.Text.Json;
using RaftSim.Server;
using RaftSim.Variables;

namespace RaftSim.Integration.Tests.Variables;

/// <summary>The bytes of commands and snapshots, which later releases must go on reading.</summary>
[Deterministic]
[TestGroup(TestGroup.CpuBound)]
public sealed class VariableFormatTests
{
    private const string Terms = """{"Id":"x","Ttl":{"Nanos":10000000000},"Delay":{"Nanos":1}}""";
    private const string Stamps = """ "Created":{"Index":1,"Time":5},"Modified":{"Index":2,"Time":6} """;

    private const string Saved = $$"""
        {"Format":1,"Index":2,"Count":2}
        {"Path":"a","Items":{"k":"v"},{{Stamps}},"Lock":{"Terms":{{Terms}},"ExpiresAt":"00:00:20"} }
        {"Path":"b","Items":{"k":"v"},{{Stamps}},"Lock":null}

        """;

    private static readonly string[] _commands =
    [
        """{"$type":"set","Items":{"k":"v"},"Cas":2,"LockId":"x","Path":"a"}""",
        """{"$type":"delete","Cas":null,"Path":"b"}""",
        $$"""{"$type":"acquire","Items":{},"Terms":{{Terms}},"Path":"c"}""",
        """{"$type":"renew","LockId":"x","Path":"a"}""",
        """{"$type":"release","LockId":"x","Path":"a"}""",
    ];

    [Fact]
    public void Format_1_is_read() => AssertEach(_commands, command =>
        Assert.Equal(Outcome.Done, Apply(Load(Saved), Encoding.UTF8.GetBytes(command)).Outcome));

    // A command that passes validation cannot stop the servers, and leaves a state that can be loaded.
    [Fact]
    public void No_valid_command_breaks_the_store() => new Fuzz(BytesPerByte: 200, FixedBytes: 256 << 10) { Count = 2_000 }.Json(
        _commands,
        text =>
        {
            IStateMachine store = Load(Saved);
            byte[] command = Encoding.UTF8.GetBytes(text);
            return Refusal(() => store.ValidateCommand(command)) ?? Use(store, [command]);
        });

    [Fact]
    public void No_snapshot_breaks_the_store() => new Fuzz(BytesPerByte: 200, FixedBytes: 256 << 10) { Count = 2_000 }.Texts(
        [Saved],
        text => Refusal(() => Load(text)) ?? Use(Load(text), _commands.Select(Encoding.UTF8.GetBytes)));

    // The server makes one line of the message.
    private static string? Refusal(Action read) => Record.Exception(read) switch
    {
        null => null,
        JsonException or FormatException or InvalidDataException or NotSupportedException => "refused",
        var other => throw other,
    };

    private static string? Use(IStateMachine store, IEnumerable<byte[]> commands)
    {
        foreach (byte[] command in commands)
        {
            Apply(store, command);
        }

        store.Wake(new AppliedEntry { Index = new(4), ClusterTime = store.WakeAt ?? default });
        using ISnapshotSource source = store.Capture()!;
        IStateMachine copy = new VariableStore();
        using ISnapshotSink sink = copy.BeginRestore();
        byte[] piece = new byte[512];
        for (int length; (length = source.Read(piece)) > 0;)
        {
            sink.Write(piece.AsSpan(0, length));
        }

        sink.Verify();
        sink.Commit();
        Assert.Equal(store.GetStateChecksum(), copy.GetStateChecksum());
        return null;
    }

    private static IStateMachine Load(string saved)
    {
        IStateMachine store = new VariableStore();
        using ISnapshotSink sink = store.BeginRestore();
        sink.Write(Encoding.UTF8.GetBytes(saved));
        sink.Verify();
        sink.Commit();
        return store;
    }

    private static VariableResult Apply(IStateMachine store, byte[] command)
    {
        ArrayBufferWriter<byte> response = new();
        store.Apply(new AppliedEntry { Index = new(3), Payload = command }, response);
        return VariableJson.Serializer.Read<VariableResult>(response.WrittenMemory);
    }
}
