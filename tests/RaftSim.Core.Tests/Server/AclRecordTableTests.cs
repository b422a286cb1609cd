using System.Text;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>
/// ACL records: a command writes all of its records or none, with the same result on every server.
/// </summary>
public sealed class AclRecordTableTests
{
    private readonly ReplicatedState _state = new();
    private ulong _index;

    [Fact]
    public void Acl_records_are_written_and_deleted()
    {
        Assert.Equal(CommandEffect.RecordsWritten, Write(new RecordWrite("a", Bytes("1")), new RecordWrite("b", Bytes("2"))));
        Assert.Equal(CommandEffect.RecordsWritten, Write(new RecordWrite("a", Bytes("3"))));
        Assert.Equal(["a=3 1 2", "b=2 1 1"], Shown(_state));
        Write(new RecordWrite("a", null), new RecordWrite("c", null));
        Assert.Equal(["b=2 1 1"], Shown(_state));
    }

    [Fact]
    public void A_command_is_applied_completely_or_not_at_all()
    {
        Write(new RecordWrite("a", Bytes("1")) { Cas = 0 });
        Assert.Equal(CommandEffect.RecordsKept, Write(new RecordWrite("b", Bytes("2")), new RecordWrite("a", null) { Cas = 0 }));
        Assert.Equal(CommandEffect.RecordsKept, Write(new RecordWrite("b", Bytes("2")) { Cas = 7 }));
        Assert.Equal(["a=1 1 1"], Shown(_state));
        Assert.Equal(CommandEffect.RecordsWritten, Write(new RecordWrite("a", Bytes("2")) { Cas = 1 }));
    }

    [Fact]
    public void Acl_records_are_bounded()
    {
        byte[] large = new byte[Limits.RecordBytesMax / 8];
        for (int i = 0; i < 7; i++)
        {
            Assert.Equal(CommandEffect.RecordsWritten, Write(new RecordWrite($"{i}", large)));
        }

        Assert.Equal(CommandEffect.RecordsKept, Write(new RecordWrite("8", large)));
        Assert.Equal(CommandEffect.RecordsWritten, Write(new RecordWrite("0", null), new RecordWrite("8", large)));
    }

    [Fact]
    public void A_snapshot_contains_the_acl_records()
    {
        Write(new RecordWrite("a", Bytes("1")));
        Write(new RecordWrite("b", Bytes("2")));
        ReplicatedState other = new();
        using (ISnapshotSource source = _state.Capture(new SessionMachine(new ByteMachine()), new(1), default)!)
        using (ReplicatedStateSink restore = other.BeginRestore(new SessionMachine(new ByteMachine())))
        {
            byte[] buffer = new byte[100];
            for (int read = source.Read(buffer); read > 0; read = source.Read(buffer))
            {
                restore.Write(buffer.AsSpan(0, read));
            }

            restore.Commit();
        }

        Assert.Equal(["a=1 1 1", "b=2 2 2"], Shown(other));
        Assert.Equal(new LogIndex(2), other.Cluster.AclRecords.Index);
    }

    // A saved state replaces the ACL records, but one from before the first token does not take away the tokens of the cluster.
    [Fact]
    public void A_saved_state_from_before_the_first_token_leaves_the_records()
    {
        ClusterRecord first = new(ClusterRecord.FirstToken, Bytes("2"), new(3), new(3));
        SnapshotManifest saved = new(default, default, null, default, default, default)
        {
            Records = [first with { Name = "b" }],
        };
        Write(new RecordWrite("a", Bytes("1")));
        _state.Cluster.ImportSaved(saved, new(RestoreVerb.Commit), new(5));
        Assert.Equal(["b=2 5 5"], Shown(_state));

        Write(new RecordWrite(ClusterRecord.FirstToken, Bytes("1")), new RecordWrite("b", null));
        _state.Cluster.ImportSaved(saved, new(RestoreVerb.Commit), new(6));
        Assert.Equal(["acl/bootstrap=1 2 2"], Shown(_state));
        _state.Cluster.ImportSaved(saved with { Records = [first] }, new(RestoreVerb.Commit), new(7));
        Assert.Equal(["acl/bootstrap=2 7 7"], Shown(_state));
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private static IEnumerable<string> Shown(ReplicatedState state) => state.Cluster.AclRecords.All.Select(record =>
        $"{record.Name}={Encoding.UTF8.GetString(record.Value.Span)} {record.CreateIndex} {record.ModifyIndex}");

    private CommandEffect Write(params RecordWrite[] writes) => _state.Apply(
        new WriteRecordsCommand(writes) { Id = default, Time = default }, new(++_index), new(1), out _);
}
