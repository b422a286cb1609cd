namespace RaftSim.Http;

/// <summary>Selects the events that equal some bytes, or that start with them.</summary>
/// <param name="Bytes">The bytes.</param>
/// <param name="IsPrefix">Whether an event may have further bytes.</param>
internal readonly record struct EventKey(ReadOnlyMemory<byte> Bytes, bool IsPrefix)
{
    /// <inheritdoc/>
    public bool Equals(EventKey other) => IsPrefix == other.IsPrefix && Bytes.Span.SequenceEqual(other.Bytes.Span);

    /// <inheritdoc/>
    public override int GetHashCode()
    {
        HashCode hash = default;
        hash.AddBytes(Bytes.Span);
        return hash.ToHashCode();
    }
}
