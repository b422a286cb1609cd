using System.Buffers;
using RaftSim.Server;

namespace RaftSim.Variables;

/// <summary>The first line of a snapshot.</summary>
/// <param name="Format">The format version.</param>
/// <param name="Index">The index of the last change.</param>
/// <param name="Count">The number of variables that follow.</param>
internal sealed record VariableSnapshotHeader(int Format, ulong Index, int Count);

/// <summary>Saves and loads a table as lines of JSON: a header, and then the variables. It buffers one line at a time.</summary>
internal static class VariableSnapshot
{
    /// <summary>
    /// The limit of a line, which no valid variable reaches. In JSON, a byte of a key or value takes at most six, and an item
    /// six more. Only one key can be empty, so the items take about twelve times their size. The rest takes less than 8 KiB.
    /// </summary>
    public const int LineBytesMax = 16 * VariableRules.ItemBytesMax;

    private const int Format = 1;
    private const byte LineEnd = (byte)'\n';

    /// <summary>Returns a source that writes the table while it is read.</summary>
    public static ISnapshotSource Save(VariableTable table) => new Source(LinesOf(table).GetEnumerator());

    /// <summary>Returns a sink that builds a table, and passes it to the callback on commit.</summary>
    public static ISnapshotSink Load(Action<VariableTable> commit) => new Sink(commit);

    private static IEnumerable<byte[]> LinesOf(VariableTable table) => table.Entries
        .Select(static entry => LineOf(entry.Variable))
        .Prepend(LineOf(new VariableSnapshotHeader(Format, table.Index, table.Entries.Count)));

    private static byte[] LineOf<T>(T value) => [.. VariableJson.ToBytes(value), LineEnd];

    private sealed class Source(IEnumerator<byte[]> lines) : ISnapshotSource
    {
        private ReadOnlyMemory<byte> _remaining;

        public int Read(Span<byte> buffer)
        {
            if (_remaining.IsEmpty && lines.MoveNext())
            {
                _remaining = lines.Current;
            }

            int length = Math.Min(buffer.Length, _remaining.Length);
            _remaining.Span[..length].CopyTo(buffer);
            _remaining = _remaining[length..];
            return length;
        }

        public void Dispose() => lines.Dispose();
    }

    private sealed class Sink(Action<VariableTable> commit) : ISnapshotSink
    {
        private readonly ArrayBufferWriter<byte> _line = new();
        private VariableSnapshotHeader? _header;
        private VariableTable _table = VariableTable.Empty;

        public void Write(ReadOnlySpan<byte> bytes)
        {
            for (int end = bytes.IndexOf(LineEnd); end >= 0; end = bytes.IndexOf(LineEnd))
            {
                Append(bytes[..end]);
                Add(_line.WrittenMemory);
                _line.ResetWrittenCount();
                bytes = bytes[(end + 1)..];
            }

            Append(bytes);
        }

        public void Verify()
        {
            if (_line.WrittenCount > 0 || _table.Entries.Count != _header?.Count)
            {
                throw new InvalidDataException("the saved variables are incomplete");
            }
        }

        public void Commit() => commit(_table with { Index = _header!.Index });

        public void Dispose() { }

        private void Append(ReadOnlySpan<byte> bytes)
        {
            if (bytes.Length > LineBytesMax - _line.WrittenCount)
            {
                throw new InvalidDataException(
                    $"the saved variables are corrupt: a line must be at most {LineBytesMax >> 20} MiB");
            }

            _line.Write(bytes);
        }

        private void Add(ReadOnlyMemory<byte> line)
        {
            if (_header is null)
            {
                _header = VariableJson.Serializer.Read<VariableSnapshotHeader?>(line) is { Format: Format } header
                    ? header
                    : throw new InvalidDataException($"the saved variables are not in format {Format}, which this version reads");
                return;
            }

            Variable variable = VariableJson.Serializer.Read<Variable>(line);
            _table = VariableRules.Validate(variable) is { } error
                ? throw new InvalidDataException($"the saved variables are corrupt: {error}")
                : _table.With(variable.Path, variable);
        }
    }
}
