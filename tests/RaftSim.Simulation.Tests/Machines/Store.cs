using System.Buffers;
using System.Text;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Machines;

/// <summary>The bugs that a state machine can have.</summary>
public enum StoreBug
{
    /// <summary>No bug.</summary>
    None,

    /// <summary>A snapshot lacks the key <c>k7</c>.</summary>
    SnapshotLacksKey,

    /// <summary>A snapshot reads the current state instead of the state at its capture.</summary>
    SnapshotIsLate,

    /// <summary>Values contain the time of the machine's clock.</summary>
    Clock,

    /// <summary>Answers to queries are cached and never updated.</summary>
    OldResults,

    /// <summary>Queries see a state that is up to nine commands old.</summary>
    OldState,

    /// <summary>The answers to commands contain the number of queries.</summary>
    CountsQueries,

    /// <summary>Commands for <c>k7</c> throw an exception.</summary>
    Throws,

    /// <summary>Queries get no answer.</summary>
    NeverResponds,
}

/// <summary>A small store that contains one bug. A command is <c>set KEY VALUE</c>, and a query is a key.</summary>
internal sealed class Store(StoreBug bug, TimeProvider clock) : IStateMachine
{
    private readonly SortedDictionary<string, string> _answers = new(StringComparer.Ordinal);
    private SortedDictionary<string, string> _values = new(StringComparer.Ordinal);
    private SortedDictionary<string, string> _shown = new(StringComparer.Ordinal);
    private int _commands;
    private int _queries;

    public void Apply(in AppliedEntry entry, IBufferWriter<byte> result)
    {
        string[] words = Encoding.UTF8.GetString(entry.Payload.Span).Split(' ');
        if (bug == StoreBug.Throws && words[1] == "k7")
        {
            throw new FormatException("keys end at k6");
        }

        _values[words[1]] = bug == StoreBug.Clock ? $"{words[2]} at {clock.GetUtcNow():O}" : words[2];
        if (++_commands % 10 == 0)
        {
            _shown = new(_values, StringComparer.Ordinal);
        }

        if (bug == StoreBug.CountsQueries)
        {
            result.Write(Encoding.UTF8.GetBytes($"{_queries}"));
        }
    }

    public void Query(ReadOnlyMemory<byte> query, IBufferWriter<byte> result)
    {
        _queries++;
        string key = Encoding.UTF8.GetString(query.Span);
        string reply = (bug == StoreBug.OldState ? _shown : _values).GetValueOrDefault(key, "");
        if (bug == StoreBug.OldResults && !_answers.TryAdd(key, reply))
        {
            reply = _answers[key];
        }

        if (bug == StoreBug.NeverResponds)
        {
            throw new NotSupportedException("ask another one");
        }

        result.Write(Encoding.UTF8.GetBytes(reply));
    }

    public ISnapshotSource Capture() => bug == StoreBug.SnapshotIsLate
        ? new LateSource(() => ByteSnapshot.Of(Save()))
        : ByteSnapshot.Of(Save());

    public ISnapshotSink BeginRestore() => ByteSnapshot.Into(
        state => Encoding.UTF8.GetString(state.Span).Split('\n', StringSplitOptions.RemoveEmptyEntries),
        lines => _shown = _values = new(lines.ToDictionary(
            line => line.Split('=')[0], line => line.Split('=')[1], StringComparer.Ordinal), StringComparer.Ordinal));

    private byte[] Save() => Encoding.UTF8.GetBytes(string.Concat(_values
        .Where(pair => bug != StoreBug.SnapshotLacksKey || pair.Key != "k7")
        .Select(pair => $"{pair.Key}={pair.Value}\n")));

    private sealed class LateSource(Func<ISnapshotSource> capture) : ISnapshotSource
    {
        private ISnapshotSource? _source;

        public int Read(Span<byte> buffer) => (_source ??= capture()).Read(buffer);

        public void Dispose() { }
    }
}
