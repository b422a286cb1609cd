using System.Buffers;
using System.Text.Json.Serialization;

namespace RaftSim.Server;

/// <summary>
/// Turns typed commands, queries, answers and states into bytes and back. A <see cref="JsonSerializerContext"/> converts to one;
/// derive from this class for another format. It must be thread-safe.
/// </summary>
public abstract class RaftSerializer
{
    /// <summary>Uses the JSON of a context of System.Text.Json's source generator.</summary>
    /// <param name="context">Knows all types that are written and read.</param>
    public static implicit operator RaftSerializer(JsonSerializerContext context) => Json(context);

    /// <summary>Uses the JSON of a context of System.Text.Json's source generator.</summary>
    /// <param name="context">Knows all types that are written and read.</param>
    public static RaftSerializer Json(JsonSerializerContext context) =>
        new JsonRaftSerializer(context ?? throw new ArgumentNullException(nameof(context)));

    /// <summary>Writes a value. The same value must always give the same bytes.</summary>
    /// <typeparam name="T">The declared type of the value.</typeparam>
    /// <param name="value">The value; an answer may be <see langword="null"/>.</param>
    /// <param name="bytes">Receives the bytes.</param>
    public abstract void Write<T>(T value, IBufferWriter<byte> bytes);

    /// <summary>Reads a value, and throws if the bytes are malformed.</summary>
    /// <typeparam name="T">The declared type of the value.</typeparam>
    /// <param name="bytes">What <see cref="Write"/> has written, perhaps in another version of the program.</param>
    public abstract T Read<T>(ReadOnlyMemory<byte> bytes);

    /// <summary>Returns the bytes of a value.</summary>
    /// <typeparam name="T">The declared type of the value.</typeparam>
    /// <param name="value">The value.</param>
    public byte[] ToBytes<T>(T value)
    {
        ArrayBufferWriter<byte> bytes = new();
        Write(value, bytes);
        return bytes.WrittenSpan.ToArray();
    }

    /// <summary>Reads a command or a query, which any caller may have made.</summary>
    /// <typeparam name="T">The declared type of the value.</typeparam>
    internal virtual T ReadRequest<T>(ReadOnlyMemory<byte> bytes) => Read<T>(bytes);

    /// <summary>Throws if a command has a value that could be read, but could not be written in an answer or a state.</summary>
    /// <typeparam name="T">The declared type of the command.</typeparam>
    internal virtual void RequireWritable<T>(T command) { }

    /// <summary>Whether values of a type can be written and read, as far as that is known in advance.</summary>
    internal virtual bool Knows(Type type) => true;

    /// <summary>Identifies the JSON of a type; 0 unless equal values are known to give the same members and items.</summary>
    /// <typeparam name="T">The declared type of the values.</typeparam>
    internal virtual ulong ShapeOf<T>() => 0;
}
