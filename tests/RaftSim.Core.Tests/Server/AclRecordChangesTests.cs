using RaftSim.Server;
using RaftSim.Wire;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests the responses to readers that request only the ACL records that have changed.</summary>
public sealed class AclRecordChangesTests
{
    private readonly AclRecordTable _table = new();

    [Fact]
    public void A_reader_gets_only_the_changes()
    {
        Write("a/kept");
        Write("a/gone");
        Write("a/new");
        Write("b/other");
        Write("a/gone", isDeleted: true);

        RecordsReply reply = ReadSince(2);
        Assert.Equal(["a/new"], reply.Records!.Select(static record => record.Name), StringComparer.Ordinal);
        Assert.Equal(["a/gone"], reply.Deleted, StringComparer.Ordinal);
        Assert.Null(ReadSince(5).Records);
        Assert.Null(ReadSince(6).Records);
        Assert.Null(_table.Read(new("a/") { Known = new(2) }).Deleted);
    }

    [Fact]
    public void A_reader_that_is_far_behind_gets_everything()
    {
        const int Count = 4_000;
        for (int i = 1; i <= Count; i++)
        {
            Write($"a/{i}");
        }

        Assert.Null(ReadSince(1).Deleted);
        Assert.NotNull(ReadSince(Count - 1_000).Deleted);
        for (int known = 1; known < Count; known += 97)
        {
            RecordsReply reply = ReadSince((ulong)known);
            Assert.Equal(reply.Deleted is null ? Count : Count - known, reply.Records!.Count);
        }

        _table.Restore([_table.All.First()], new(Count + 1));
        Assert.True(ReadSince(Count) is { Records.Count: 1, Deleted: null });
    }

    private RecordsReply ReadSince(ulong known) => AclRecordMap.From(AclRecordMap.To(
        _table.Read(AclRecordMap.From(AclRecordMap.To(new GetRecordsRequest("a/") { Known = new(known), OnlyChanges = true })))));

    private void Write(string name, bool isDeleted = false) => _table.Apply(
        new([isDeleted ? new(name, null) : new(name, new byte[1])]) { Id = default, Time = default },
        new(_table.Index.Value + 1));
}
