using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using System.Text.Json;

namespace RaftSim.Variables;

/// <summary>
/// Queries for one variable or a short page, for which the state machine renders the HTTP response body directly. That saves a
/// serialization round trip per variable. They are never stored, and their first byte distinguishes them from JSON queries.
/// </summary>
internal static class RenderedQuery
{
    /// <summary>Lists up to this length have unlimited concurrency. Longer ones are queued, and read in chunks.</summary>
    public const int PageLengthMax = 100;

    private const int NextLengthOffset = sizeof(ulong);
    private const int NextOffset = NextLengthOffset + 1;

    [Flags]
    private enum QueryFlags : byte
    {
        None = 0,
        WithLocks = 1,
        Page = 2,
    }

    /// <summary>Encodes a query for one variable.</summary>
    public static byte[] Read(byte[] path, bool withLocks) =>
        [(byte)(withLocks ? QueryFlags.WithLocks : QueryFlags.None), .. path];

    /// <summary>Encodes a query for a page.</summary>
    public static byte[] Page(ListVariables list, bool withLocks) =>
        [(byte)(QueryFlags.Page | (withLocks ? QueryFlags.WithLocks : QueryFlags.None)), .. VariableJson.ToBytes(list)];

    /// <summary>Whether a query is one of these. Their flags add up to less than 4, and no JSON starts with that.</summary>
    public static bool Is(ReadOnlyMemory<byte> query) => query.Span is [< 4, ..];

    /// <summary>Whether it may have to scan many paths.</summary>
    public static bool IsSlow(ReadOnlyMemory<byte> query) => ((QueryFlags)query.Span[0]).HasFlag(QueryFlags.Page)
        && VariableJson.Serializer.Read<ListVariables>(query[1..]) is { Rules: not null } or { Limit: > PageLengthMax };

    /// <summary>Writes the index, the length of the next page's first path, that path, and the body.</summary>
    public static void Execute(VariableTable table, ReadOnlyMemory<byte> query, IBufferWriter<byte> result)
    {
        QueryFlags flags = (QueryFlags)query.Span[0];
        using Utf8JsonWriter json = new(result, new JsonWriterOptions { SkipValidation = true });
        if (!flags.HasFlag(QueryFlags.Page))
        {
            Variable? found = table.Find(Encoding.UTF8.GetString(query.Span[1..]));
            WriteHeader(result, found?.Modified.Index ?? table.Index, "");
            WriteVariable(found);
            return;
        }

        ListVariables list = VariableJson.Serializer.Read<ListVariables>(query[1..]);
        Variable[] page = [.. table.List(list, result).Take(list.Limit + 1)];
        WriteHeader(result, table.Index, page.ElementAtOrDefault(list.Limit)?.Path ?? "");
        json.WriteStartArray();
        foreach (Variable variable in page.Take(list.Limit))
        {
            WriteVariable(variable with { Items = null });
        }

        json.WriteEndArray();

        void WriteVariable(Variable? variable)
        {
            if (variable is not null)
            {
                NomadFormat.Write(json, flags.HasFlag(QueryFlags.WithLocks) ? variable : variable with { Lock = null });
            }
        }
    }

    /// <summary>Parses a result. The body of a missing variable is empty.</summary>
    public static (LogIndex Index, string? Next, ReadOnlyMemory<byte> Body) Parse(ReadOnlyMemory<byte> result)
    {
        ReadOnlySpan<byte> next = result.Span.Slice(NextOffset, result.Span[NextLengthOffset]);
        LogIndex index = new(BinaryPrimitives.ReadUInt64LittleEndian(result.Span));
        return (index, next.IsEmpty ? null : Encoding.UTF8.GetString(next), result[(NextOffset + next.Length)..]);
    }

    // A path has at most 128 characters, all of them ASCII.
    private static void WriteHeader(IBufferWriter<byte> result, ulong index, string next)
    {
        Span<byte> header = result.GetSpan(NextOffset + next.Length);
        BinaryPrimitives.WriteUInt64LittleEndian(header, index);
        header[NextLengthOffset] = (byte)Encoding.ASCII.GetBytes(next, header[NextOffset..]);
        result.Advance(NextOffset + next.Length);
    }
}
