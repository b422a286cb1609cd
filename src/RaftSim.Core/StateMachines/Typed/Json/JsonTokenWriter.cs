using System.Buffers;
using System.Runtime.CompilerServices;
using System.Text.Json;

namespace RaftSim.Server;

/// <summary>A buffer writer that passes each token of the written JSON to its subclass, instead of keeping the JSON.</summary>
/// <param name="depthMax">The serializer's limit on nesting.</param>
internal abstract class JsonTokenWriter(int depthMax) : IBufferWriter<byte>
{
    private readonly ArrayBufferWriter<byte> _scratch = new(16_384);
    private JsonReaderState _readerState = new(new JsonReaderOptions
    {
        MaxDepth = depthMax, AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Skip,
    });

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

    /// <summary>Receives the token at which a reader stands.</summary>
    protected abstract void AddToken(ref Utf8JsonReader reader);

    /// <summary>Reads a whole document, in place of one that is written.</summary>
    protected void AddDocument(ReadOnlySpan<byte> json) => AddTokens(json, isFinalBlock: true);

    /// <summary>Reads the end of what was written.</summary>
    protected void AddRest() => AddTokens(_scratch.WrittenSpan, isFinalBlock: true);

    // Returns the number of bytes in the complete tokens.
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private int AddTokens(ReadOnlySpan<byte> json, bool isFinalBlock)
    {
        Utf8JsonReader reader = new(json, isFinalBlock, _readerState);
        while (reader.Read())
        {
            AddToken(ref reader);
        }

        _readerState = reader.CurrentState;
        return (int)reader.BytesConsumed;
    }
}
