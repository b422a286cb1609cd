using System.Buffers;
using System.Text.Json;

namespace RaftSim.Server;

/// <summary>
/// A buffer writer that computes a checksum of JSON, instead of keeping it. The checksum ignores the order of an object's keys,
/// which may be a dictionary's hash order. Unlike <see cref="Digest.OfJson"/>, it depends on the order of an array's items.
/// </summary>
/// <param name="depthMax">The serializer's limit on nesting.</param>
internal sealed class JsonHashingWriter(int depthMax) : IBufferWriter<byte>
{
    private readonly ArrayBufferWriter<byte> _scratch = new(4_096);
    private readonly Stack<Container> _enclosing = new();
    private JsonReaderState _readerState = new(new JsonReaderOptions
    {
        MaxDepth = depthMax, AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Skip,
    });

    private Container _current;

    /// <summary>Returns the checksum of a whole document.</summary>
    public static ulong Of(ReadOnlySpan<byte> json, int depthMax)
    {
        JsonHashingWriter writer = new(depthMax);
        writer.AddTokens(json, isFinalBlock: true);
        return writer._current.Sum;
    }

    /// <summary>Returns the checksum of all that was written.</summary>
    public ulong Complete()
    {
        AddTokens(_scratch.WrittenSpan, isFinalBlock: true);
        return _current.Sum;
    }

    public void Advance(int count)
    {
        _scratch.Advance(count);
        int consumed = AddTokens(_scratch.WrittenSpan, isFinalBlock: false);
        byte[] incompleteToken = _scratch.WrittenSpan[consumed..].ToArray();
        _scratch.ResetWrittenCount();
        _scratch.Write(incompleteToken);
    }

    public Memory<byte> GetMemory(int sizeHint = 0) => _scratch.GetMemory(sizeHint);

    public Span<byte> GetSpan(int sizeHint = 0) => _scratch.GetSpan(sizeHint);

    // Returns the number of bytes in the complete tokens.
    private int AddTokens(ReadOnlySpan<byte> json, bool isFinalBlock)
    {
        Utf8JsonReader reader = new(json, isFinalBlock, _readerState);
        while (reader.Read())
        {
            ulong tokenType = (ulong)reader.TokenType;
            switch (reader.TokenType)
            {
                case JsonTokenType.StartObject or JsonTokenType.StartArray:
                    _enclosing.Push(_current);
                    _current = new() { Sum = tokenType };
                    break;
                case JsonTokenType.EndObject or JsonTokenType.EndArray:
                    ulong content = _current.Sum;
                    _current = _enclosing.Pop();
                    AddValue(content);
                    break;
                case JsonTokenType.PropertyName:
                    _current.MemberName = Digest.Of(reader.ValueSpan, tokenType);
                    break;
                default:
                    AddValue(Digest.Of(reader.ValueSpan, tokenType));
                    break;
            }
        }

        _readerState = reader.CurrentState;
        return (int)reader.BytesConsumed;
    }

    private void AddValue(ulong value) => _current.Sum = _current.MemberName is { } name
        ? unchecked(_current.Sum + Prng.Hash(name, value))
        : Prng.Hash(_current.Sum, value);

    // An open object or array. Only an object has member names.
    private record struct Container(ulong Sum, ulong? MemberName);
}
