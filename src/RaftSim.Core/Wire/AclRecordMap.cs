using Google.Protobuf;
using RaftSim.Server;

namespace RaftSim.Wire;

/// <summary>Converts the cluster's ACL records to and from their generated classes.</summary>
internal static class AclRecordMap
{
    public static Proto.WriteRecordsRequest To(IReadOnlyList<RecordWrite> writes) => new() { Writes = { writes.Select(To) } };

    public static IReadOnlyList<RecordWrite> From(Proto.WriteRecordsRequest request) =>
    [
        .. request.Writes.Select(static write => new RecordWrite(write.Name, ValueOf(write))
        {
            Cas = write.HasCas ? write.Cas : null,
        }),
    ];

    public static Proto.ClusterRecord To(ClusterRecord record) => new()
    {
        Name = record.Name,
        Value = UnsafeByteOperations.UnsafeWrap(record.Value),
        CreateIndex = record.CreateIndex.Value,
        ModifyIndex = record.ModifyIndex.Value,
    };

    public static ClusterRecord From(Proto.ClusterRecord record) =>
        new(record.Name, record.Value.Memory, new(record.CreateIndex), new(record.ModifyIndex));

    public static Proto.GetRecordsRequest To(GetRecordsRequest get) =>
        new() { Prefix = get.Prefix, Stale = get.Stale, Known = get.Known.Value, OnlyChanges = get.OnlyChanges };

    public static GetRecordsRequest From(Proto.GetRecordsRequest get) =>
        new(get.Prefix, get.Stale) { Known = new(get.Known), OnlyChanges = get.OnlyChanges };

    public static Proto.RecordsReply To(RecordsReply reply) => new()
    {
        Index = reply.Index.Value,
        IsKnown = reply.Records is null,
        Records = { (reply.Records ?? []).Select(To) },
        OnlyChanges = reply.Deleted is not null,
        Deleted = { reply.Deleted ?? [] },
        IndexFloor = reply.IndexFloor.Value,
    };

    public static RecordsReply From(Proto.RecordsReply reply) =>
        new(new(reply.Index), reply.IsKnown ? null : [.. reply.Records.Select(From)])
        {
            Deleted = reply.OnlyChanges ? [.. reply.Deleted] : null,
            IndexFloor = new(reply.IndexFloor),
        };

    public static Proto.TokenChanges? To(TokenChanges? changes) =>
        changes is null ? null : new() { Dropped = { changes.Dropped.Select(To) }, Revived = { changes.Revived } };

    public static TokenChanges? From(Proto.TokenChanges? changes) =>
        changes is null ? null : new([.. changes.Dropped.Select(From)], [.. changes.Revived]);

    private static ReadOnlyMemory<byte>? ValueOf(Proto.RecordWrite write) =>
        write.HasValue ? write.Value.Memory : default(ReadOnlyMemory<byte>?);

    private static Proto.RecordWrite To(RecordWrite write)
    {
        Proto.RecordWrite result = new() { Name = write.Name };
        if (write.Value is { } value)
        {
            result.Value = UnsafeByteOperations.UnsafeWrap(value);
        }

        if (write.Cas is { } cas)
        {
            result.Cas = cas;
        }

        return result;
    }
}
