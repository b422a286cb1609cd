using System.Buffers;
using System.Text;
using System.Text.Json;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// The state machine of a script. It counts each command and each wake as a note, publishes it, and answers with the count. A
/// script can give one instance a defect, and see how its server has called it.
/// </summary>
internal sealed class CountingMachine : SimpleStateMachine
{
    /// <summary>The failed command.</summary>
    public const string Fatal = "fatal";

    /// <summary>The command that runs out of memory. That is no property of a command, so it stops its server.</summary>
    public const string OutOfMemory = "out of memory";

    /// <summary>The command that adds <see cref="OverflowNotes"/>, and then throws.</summary>
    public const string Overflow = "overflow";

    public const int OverflowNotes = 1_000;

    /// <summary>The command that asks to be woken at once.</summary>
    public const string Alarm = "alarm";

    /// <summary>The same, but the call of <see cref="Wake"/> throws.</summary>
    public const string FatalAlarm = "fatal alarm";

    /// <summary>The command whose result fills half of a session's result cache.</summary>
    public const string Large = "large";

    /// <summary>The command whose result is larger than a session's result cache.</summary>
    public const string Huge = "huge";

    private int _notes;
    private TimeSpan? _alarm;
    private bool _isAlarmFatal;
    private AppliedEntry _last;

    /// <summary>The query that runs beside commands, and throws.</summary>
    public static QueryRequest SlowFailure => new(new byte[1]);

    /// <summary>The query that tries to publish an event with the last entry.</summary>
    public static QueryRequest LateEvent => new(new byte[2]);

    /// <summary>Whether it is a build that accepts <see cref="OutOfMemory"/>.</summary>
    public bool IsPatched { get; set; }

    /// <summary>Whether it is a build that accepts <see cref="Overflow"/>.</summary>
    public bool HandlesOverflow { get; set; }

    /// <summary>Whether <see cref="Save"/> throws, and with it the checksum.</summary>
    public bool CannotSave { get; set; }

    /// <summary>Whether it has a checksum of its state.</summary>
    public bool HasChecksum { get; set; } = true;

    public int Version { get; set; }

    /// <summary>Unless they are 0, they change the checksum of the state, the answers or the events.</summary>
    public (byte State, byte Answers, byte Events) Flaws { get; set; }

    /// <summary>The number of notes at each request for the checksum.</summary>
    public List<int> Samples { get; } = [];

    /// <summary>The calls of <see cref="Restored"/>.</summary>
    public List<(LogIndex Index, RestoreReason Reason)> Restores { get; } = [];

    /// <inheritdoc/>
    public override int CodeVersion => Version;

    /// <inheritdoc/>
    public override TimeSpan? WakeAt => _alarm;

    /// <summary>Returns the number of notes in an answer.</summary>
    public static int CountIn(ReadOnlyMemory<byte> reply) => BitConverter.ToInt32(reply.Span);

    /// <inheritdoc/>
    public override void Apply(in AppliedEntry entry, IBufferWriter<byte> result)
    {
        string note = Encoding.UTF8.GetString(entry.Payload.Span);
        if (note is OutOfMemory && !IsPatched)
        {
#pragma warning disable MA0012 // It stands for the runtime, which cannot be made to run out of memory here.
            throw new InsufficientMemoryException("the note is too large");
#pragma warning restore MA0012
        }

        Add(entry, isFatal: note is Fatal);
        if (note is Overflow)
        {
            _notes += OverflowNotes - 1;
            _notes = HandlesOverflow ? _notes : throw new OverflowException("too many notes");
        }

        if (note is Alarm or FatalAlarm)
        {
            _alarm = entry.ClusterTime;
            _isAlarmFatal = note is FatalAlarm;
        }

        byte[] reply = new byte[note switch { Large => 1 << 19, Huge => (1 << 20) + 1, _ => sizeof(long) }];
        BitConverter.TryWriteBytes(reply, _notes);
        reply[^1] = Flaws.Answers;
        result.Write(reply);
    }

    /// <inheritdoc/>
    public override void Wake(in AppliedEntry entry)
    {
        Add(entry, _isAlarmFatal);
        _alarm = null;
    }

    /// <inheritdoc/>
    public override void Query(ReadOnlyMemory<byte> query, IBufferWriter<byte> result)
    {
        if (!query.IsEmpty)
        {
            _last.Publish(query.Span);
        }

        result.Write(BitConverter.GetBytes(_notes));
    }

    /// <inheritdoc/>
    public override Action<IBufferWriter<byte>>? BeginQuery(ReadOnlyMemory<byte> query) =>
        query.Length == SlowFailure.Query.Length ? static _ => throw new FormatException("the query is too hard") : null;

    /// <inheritdoc/>
    public override ulong? GetStateChecksum()
    {
        Samples.Add(_notes);
        return HasChecksum ? GetSavedChecksum() ^ Flaws.State : null;
    }

    /// <inheritdoc/>
    public override void Restored(LogIndex index, RestoreReason reason) => Restores.Add((index, reason));

    /// <inheritdoc/>
    /// <remarks>The names are 8 and 13 bytes long, because checksums are computed in words of 8 bytes.</remarks>
    protected override void Save(IBufferWriter<byte> state)
    {
        using Utf8JsonWriter json = CannotSave ? throw new InvalidOperationException("the state is locked") : new(state);
        json.WriteStartObject();
        json.WriteNumber("allNotes", _notes);
        json.WriteStartArray("alarmAndFatal");
        json.WriteNumberValue(_alarm?.Ticks ?? -1);
        json.WriteBooleanValue(_isAlarmFatal);
        json.WriteEndArray();
        json.WriteEndObject();
    }

    /// <inheritdoc/>
    protected override void Load(ReadOnlyMemory<byte> state)
    {
        using JsonDocument json = JsonDocument.Parse(state);
        JsonElement alarm = json.RootElement.GetProperty("alarmAndFatal");
        _notes = json.RootElement.GetProperty("allNotes").GetInt32();
        _alarm = alarm[0].GetInt64() is >= 0 and long ticks ? new TimeSpan(ticks) : null;
        _isAlarmFatal = alarm[1].GetBoolean();
    }

    private void Add(in AppliedEntry entry, bool isFatal)
    {
        _notes += isFatal ? throw new InvalidOperationException("it is fatal") : 1;
        _last = entry;
        entry.Publish([Flaws.Events]);
    }
}
