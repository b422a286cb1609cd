using System.Buffers.Binary;
using RaftSim.Runtime;

namespace RaftSim.Race;

/// <summary>The content of a large state. A value is derived from its row and version, so every server can check it.</summary>
/// <param name="Count">The number of rows.</param>
/// <param name="IsChanged">Whether every hundredth row has its second version.</param>
internal readonly record struct Rows(int Count, bool IsChanged)
{
    public const int ValueBytes = 64 << 10;

    private const int ChangedEvery = 100;
    private const int Clients = 64;

    /// <summary>The size of the commands that write all rows.</summary>
    public long CommandBytes => (long)Count * (1 + sizeof(int) + ValueBytes);

    /// <summary>Writes all rows, or the changed ones if there are any. Failed writes are retried.</summary>
    public Task WriteAsync(RaftClient client)
    {
        Rows rows = this;
        return Parallel.ForEachAsync(
            Enumerable.Range(0, Count).Where(row => !rows.IsChanged || rows.VersionOf(row) > 0),
            new ParallelOptions { MaxDegreeOfParallelism = Clients },
            async (row, cancellation) => await LargeMember.RetryAsync(() =>
                client.ApplyAsync(rows.CommandOf(row), cancellationToken: cancellation)));
    }

    /// <summary>Reads all rows from the state of the client's local server. Throws if one of them differs.</summary>
    public Task CheckAsync(RaftClient client)
    {
        Rows rows = this;
        return Parallel.ForAsync(0, Count, new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (row, cancellation) =>
        {
            byte[] command = rows.CommandOf(row);
            ReadOnlyMemory<byte> value =
                await client.QueryStaleAsync(command.AsMemory(1, sizeof(int)), cancellationToken: cancellation);
            if (!value.Span.SequenceEqual(command.AsSpan(1 + sizeof(int))))
            {
                throw new InvalidDataException($"row {row} does not have version {rows.VersionOf(row)}");
            }
        });
    }

    private uint VersionOf(int row) => IsChanged && row % ChangedEvery == 0 ? 1u : 0;

    private byte[] CommandOf(int row)
    {
        byte[] command = GC.AllocateUninitializedArray<byte>(1 + sizeof(int) + ValueBytes);
        command[0] = sizeof(int);
        BinaryPrimitives.WriteInt32BigEndian(command.AsSpan(1), row);
        RandomBytes.Fill(command.AsSpan(1 + sizeof(int)), ((ulong)VersionOf(row) << 32) | (uint)row);
        return command;
    }
}
