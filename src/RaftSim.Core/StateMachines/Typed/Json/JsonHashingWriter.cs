using System.Text.Json;

namespace RaftSim.Server;

/// <summary>
/// A buffer writer that computes a checksum of JSON, instead of keeping it. The checksum ignores the order of an object's keys,
/// which may be a dictionary's hash order. Unlike <see cref="Digest.OfJson"/>, it depends on the order of an array's items.
/// </summary>
/// <param name="depthMax">The serializer's limit on nesting.</param>
internal sealed class JsonHashingWriter(int depthMax) : JsonTokenWriter(depthMax)
{
    private readonly Stack<Container> _enclosing = new();
    private Container _current;

    /// <summary>Returns the checksum of a whole document.</summary>
    public static ulong Of(ReadOnlySpan<byte> json, int depthMax)
    {
        JsonHashingWriter writer = new(depthMax);
        writer.AddDocument(json);
        return writer._current.Sum;
    }

    /// <summary>Returns the checksum of all that was written.</summary>
    public ulong Complete()
    {
        AddRest();
        return _current.Sum;
    }

    protected override void AddToken(ref Utf8JsonReader reader)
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

    private void AddValue(ulong value) => _current.Sum = _current.MemberName is { } name
        ? unchecked(_current.Sum + Prng.Hash(name, value))
        : Prng.Hash(_current.Sum, value);

    // An open object or array. Only an object has member names.
    private record struct Container(ulong Sum, ulong? MemberName);
}
