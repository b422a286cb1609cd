using System.Buffers;
using System.Text;
using System.Text.Json;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// A state machine that a program has gained in a later version. Each command is a note, which it keeps and
/// publishes. Commands and the empty query are answered with the number of notes.
/// </summary>
internal sealed class NotesMachine : SimpleStateMachine
{
    /// <summary>The beginning of the notes whose results fill half of a session's result cache.</summary>
    public const string Long = "long";

    /// <summary>The beginning of the commands that are refused, with themselves as the reason.</summary>
    public const string Malformed = "malformed";

    private List<string> _notes = [];

    /// <summary>The command at which an instance that <see cref="IsBroken"/> throws.</summary>
    public static ReadOnlyMemory<byte> Fatal { get; } = "fatal"u8.ToArray();

    /// <summary>Whether this one instance throws at every command, as if it lacked memory.</summary>
    public bool IsBroken { get; set; }

    /// <inheritdoc/>
    public override int CodeVersion => 1;

    /// <inheritdoc/>
    public override bool IsAddedLater => true;

    /// <summary>Returns the number of notes in an answer; <see langword="null"/> for an error.</summary>
    public static int? CountIn(ServerReply reply) =>
        ((reply as CommandReply)?.Result ?? (reply as QueryReply)?.Result) is { Length: >= sizeof(int) } answer
            ? BitConverter.ToInt32(answer.Span)
            : null;

    /// <inheritdoc/>
    public override void ValidateCommand(ReadOnlyMemory<byte> command)
    {
        if (Encoding.UTF8.GetString(command.Span) is var note && note.StartsWith(Malformed, StringComparison.Ordinal))
        {
            throw new FormatException(note);
        }
    }

    /// <inheritdoc/>
    public override void Apply(in AppliedEntry entry, IBufferWriter<byte> result)
    {
        _notes.Add(IsBroken ? throw new InvalidOperationException("broken") : Encoding.UTF8.GetString(entry.Payload.Span));
        entry.Publish(entry.Payload.Span);
        Query(default, result);
        if (_notes[^1].StartsWith(Long, StringComparison.Ordinal))
        {
            result.Write(new byte[(Limits.SessionAnswerBytesMax / 2) - sizeof(int)]);
        }
    }

    /// <inheritdoc/>
    public override void Query(ReadOnlyMemory<byte> query, IBufferWriter<byte> result) =>
        result.Write(query.IsEmpty ? BitConverter.GetBytes(_notes.Count) : throw new FormatException("a query must be empty"));

    /// <inheritdoc/>
    public override ulong? GetStateChecksum() => GetSavedChecksum();

    /// <inheritdoc/>
    protected override void Save(IBufferWriter<byte> state)
    {
        using Utf8JsonWriter json = new(state);
        json.WriteStartObject();
        json.WriteStartArray("notes");
        _notes.ForEach(json.WriteStringValue);
        json.WriteEndArray();
        json.WriteEndObject();
    }

    /// <inheritdoc/>
    /// <remarks>The order of the notes does not matter, so it is reversed.</remarks>
    protected override void Load(ReadOnlyMemory<byte> state)
    {
        using JsonDocument json = JsonDocument.Parse(state);
        _notes = [.. json.RootElement.GetProperty("notes").EnumerateArray().Select(static note => note.GetString()!).Reverse()];
    }
}
