using System.Buffers;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using RaftSim.Server;

namespace RaftSim.ServiceBugs;

/// <summary>A key-value store with leases, a job queue and a balance. Version 2 can also append to a value.</summary>
internal sealed class Store(Bug bug, int version) : IStateMachine
{
    private static long _staticLeaseId;

    private State _state = new();

    public int CodeVersion => version;

    public int RequiredVersion(ReadOnlyMemory<byte> command) =>
        WordsOf(command) is ["append", ..] && bug != Bug.VersionSkew ? 2 : 0;

    public void ValidateCommand(ReadOnlyMemory<byte> command)
    {
        if (WordsOf(command) is ["append", ..] && version < 2)
        {
            throw new FormatException("unknown command");
        }
    }

    public void Apply(in AppliedEntry entry, IBufferWriter<byte> result)
    {
        _state.Now = bug == Bug.WallClock
            ? TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds()
            : (long)entry.ClusterTime.TotalMilliseconds;
        result.Write(Encoding.UTF8.GetBytes(WordsOf(entry.Payload) switch
        {
            ["put", var key, var value] => Put(key, value),
            ["append", var key, var value] when version >= 2 => Put(key, Get(key) + value),
            ["create", var key, var value] => Get(key).Length == 0 ? Put(key, value) : "exists",
            ["delete", var key] => _state.Values.Remove(key) ? "ok" : "missing",
            ["increment"] => Text(++_state.Count),
            ["deposit", var amount] => Deposit(amount),
            ["push", var job] => Push(job),
            ["pop"] => Pop(),
            ["lease", var name, var milliseconds] => Lease(name, Number(milliseconds)),
            ["evict"] => Evict(),
            ["sweep", var token] => Sweep(Number(token)),
            _ => throw new FormatException("unknown command"),
        }));
    }

    public void Query(ReadOnlyMemory<byte> query, IBufferWriter<byte> result) => result.Write(Encoding.UTF8.GetBytes(
        WordsOf(query) switch
        {
            ["get", var key] => Get(key),
            ["held", var name] => IsHeld(name) ? "yes" : "no",
            _ => Text(_state.Count),
        }));

    public ISnapshotSource Capture()
    {
        Lazy<MemoryStream> saved = new(() => new(JsonSerializer.SerializeToUtf8Bytes(
            bug == Bug.SnapshotOmitsField ? _state with { LastLeaseId = 0 } : _state)));
        if (bug != Bug.SnapshotSharesState)
        {
            // Serializes now, before later commands change the state.
            _ = saved.Value;
        }

        return new Source(saved);
    }

    public ISnapshotSink BeginRestore()
    {
        _state = bug == Bug.RestoreClearsEarly ? new() : _state;
        return new Sink(Load);
    }

    private static string[] WordsOf(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span).Split(' ');

    private static string Text(decimal number) => number.ToString(CultureInfo.InvariantCulture);

    private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    private void Load(State loaded)
    {
        foreach ((string key, string value) in bug == Bug.LoadKeepsOldState ? _state.Values : [])
        {
            loaded.Values.TryAdd(key, value);
        }

        _state = loaded;
    }

    private string Get(string key) => _state.Values.GetValueOrDefault(key, "");

    private string Put(string key, string value)
    {
        _state.Values[key] = value;
        return "ok";
    }

    private string Deposit(string amount)
    {
        CultureInfo culture = bug == Bug.CultureParsing ? CultureInfo.CurrentCulture : CultureInfo.InvariantCulture;
        return Text(_state.Balance += decimal.Parse(amount, culture));
    }

    private string Push(string job)
    {
        if (bug == Bug.ThrowsInRareState && _state.Jobs.Count >= 5 && _state.Jobs[0] == job)
        {
            throw new InvalidOperationException("the job is already at the head");
        }

        _state.Jobs.Insert(bug == Bug.WrongResult && _state.Jobs.Count == 2 ? 1 : _state.Jobs.Count, job);
        return "ok";
    }

    private string Pop()
    {
        string job = _state.Jobs.FirstOrDefault("none");
        _state.Jobs.Remove(job);
        return job;
    }

    private string Lease(string name, long milliseconds)
    {
        if (_state.Leases.GetValueOrDefault(name) > _state.Now)
        {
            return "held";
        }

        _state.Leases[name] = _state.Now + milliseconds + (bug == Bug.RandomInApply ? RandomNumberGenerator.GetInt32(100) : 0);
        return bug switch
        {
            Bug.GuidInApply => Guid.NewGuid().ToString(),
            Bug.StaticState => Text(Interlocked.Increment(ref _staticLeaseId)),
            _ => Text(++_state.LastLeaseId),
        };
    }

    private bool IsHeld(string name)
    {
        bool isHeld = _state.Leases.GetValueOrDefault(name) > _state.Now;
        if (!isHeld && bug == Bug.QueryMutates)
        {
            _state.Leases.Remove(name);
        }

        return isHeld;
    }

    private string Evict()
    {
        IEnumerable<string> names = _state.Leases.Keys;
        string name = (bug == Bug.DictionaryOrder ? names : names.Order(StringComparer.Ordinal)).FirstOrDefault("none");
        _state.Leases.Remove(name);
        return name;
    }

    private string Sweep(long token)
    {
        bool isStale = token < _state.Fence && bug != Bug.JobWithoutFencing;
        _state.Fence = Math.Max(_state.Fence, token);
        return isStale ? "stale" : "ok";
    }

    private sealed record State
    {
        public Dictionary<string, string> Values { get; init; } = [];

        public Dictionary<string, long> Leases { get; init; } = [];

        public List<string> Jobs { get; init; } = [];

        public long Now { get; set; }

        public long LastLeaseId { get; set; }

        public long Count { get; set; }

        public long Fence { get; set; }

        public decimal Balance { get; set; }
    }

    private sealed class Source(Lazy<MemoryStream> saved) : ISnapshotSource
    {
        public int Read(Span<byte> buffer) => saved.Value.Read(buffer);

        public void Dispose()
        {
        }
    }

    private sealed class Sink(Action<State> load) : ISnapshotSink
    {
        private readonly ArrayBufferWriter<byte> _bytes = new();

        public void Write(ReadOnlySpan<byte> bytes) => _bytes.Write(bytes);

        public void Commit() => load(JsonSerializer.Deserialize<State>(_bytes.WrittenSpan)!);

        public void Dispose()
        {
        }
    }
}
