namespace RaftSim.Server;

/// <summary>Computes the checksums of a typed state machine's state, for code that does not know the state's type.</summary>
/// <param name="shape">The state's type.</param>
/// <param name="schemaHash">Its <see cref="SchemaHash"/>.</param>
internal sealed class StateDigester(TypeShape shape, ulong schemaHash)
{
    /// <summary>The size of JSON up to which a state is sampled. Commands wait while it is serialized.</summary>
    public const long SampleBytesMax = 1 << 20;

    /// <summary>Returns the checksums; <see langword="null"/> if the state has more than the given bytes.</summary>
    public required Func<long, StateChecksums?> GetChecksums { private get; init; }

    /// <summary>Like <see cref="GetChecksums"/>, but returns the <see cref="UnorderedChecksum"/> and the JSON.</summary>
    public required Func<long, (ulong Checksum, ReadOnlyMemory<byte> Json)?> GetUnordered { private get; init; }

    public required bool HasCustomLoad { get; init; }

    /// <summary>Whether the class saves its state itself, so that a member that looks computed may be stored.</summary>
    public required bool HasCustomFormat { private get; init; }

    /// <inheritdoc cref="StateLayout.HashOf"/>
    public ulong Layout { get; } = StateLayout.HashOf(shape, schemaHash);

    /// <summary>Whether an overridden Load has changed a value of a snapshot; <see langword="null"/> before any.</summary>
    public bool? HasConverted { get; private set; }

    /// <summary>Returns the result of <see cref="IStateMachine.GetStateChecksum"/>, with a limit on the state's size.</summary>
    public ulong? GetChecksum(long bytesMax)
    {
        if (HasCustomFormat)
        {
            return GetUnordered(bytesMax)?.Checksum;
        }

        return UnorderedChecksum.InProgress is { } call
            ? call.Include(Layout, GetUnordered(bytesMax))
            : GetChecksums(bytesMax)?.Total;
    }

    /// <summary>
    /// Returns the checksums of a state of any size; <see langword="null"/> if it cannot be written, which samples and snapshots
    /// report.
    /// </summary>
    public StateChecksums? TryGetChecksums()
    {
        try
        {
            return GetChecksums(long.MaxValue);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return null;
        }
    }

    /// <summary>Returns the checksums of a saved state.</summary>
    public StateChecksums ChecksumsOf(ReadOnlySpan<byte> json) => StateChecksumWriter.Of(json, shape);

    /// <summary>
    /// Returns the members that have other values in the state than in some JSON. It leaves out those that the JSON lacks, which
    /// may have got their values from initializers.
    /// </summary>
    public IEnumerable<string> FindChanged(ReadOnlySpan<byte> json) => MemberChecksum.FindChanged(
        ChecksumsOf(json).Members.Where(static saved => saved.Tokens != 0), GetChecksums(long.MaxValue)!.Members);

    /// <summary>Compares the state with the snapshot that has just replaced it.</summary>
    public void RecordLoad(ReadOnlySpan<byte> snapshot)
    {
        if (!HasCustomLoad || HasConverted == true)
        {
            return;
        }

        try
        {
            HasConverted = FindChanged(snapshot).Any();
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The snapshot has a format that only that Load knows, or the state is complete only after Restored.
            HasConverted = true;
        }
    }
}
