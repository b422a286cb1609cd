using System.Text.Json;

namespace RaftSim.Server;

/// <summary>
/// A snapshot of a typed state that is loaded into a copy before its first byte is read. Snapshots are read beside commands, so
/// the check does not block them. If the copy lacks data, reading throws <see cref="LossySnapshotException"/>.
/// </summary>
/// <typeparam name="TState">The type of the state.</typeparam>
/// <param name="snapshot">The saved state.</param>
/// <param name="live">The state itself, which is examined at once, because the next command may change it.</param>
/// <param name="serializer">The state's serializer.</param>
/// <param name="load">Loads a copy, on any thread.</param>
/// <param name="warn">Receives the differences that need not be a loss, each with its subject.</param>
internal sealed class CheckedSnapshot<TState>(
    ReadOnlyMemory<byte> snapshot, TState live, RaftSerializer serializer, Func<ReadOnlyMemory<byte>, TState> load,
    Action<object?, string> warn) : ISnapshotSource
{
    private const string Remedy = ": let its constructor, setters, converters and callbacks keep the saved value";

    private readonly ISnapshotSource _bytes = ByteSnapshot.Of(snapshot);
    private readonly TypeShape? _shape = serializer.ShapeOf(typeof(TState));
    private readonly StateTraits? _traits =
        serializer.ShapeOf(typeof(TState)) is { } shape ? new(live, shape, snapshot.Span) : null;

    private bool _hasPassed;

    /// <summary>Whether the state machine overrides Restored, which may rebuild what a custom serializer skips.</summary>
    public bool HasCustomRestored { get; init; }

    public int Read(Span<byte> buffer)
    {
        if (!_hasPassed)
        {
            Check();
            _hasPassed = true;
        }

        return _bytes.Read(buffer);
    }

    public void Dispose() => _bytes.Dispose();

    private static bool HasUncheckedText(TypeShape shape) => shape.IsFreeJson || shape.HasCustomConverter
        || shape.HasExtensionData || shape.Key?.HasCustomConverter is true
        || shape.LoadedMembers.Any(static member => member.HasConverter);

    private void Check()
    {
        string? difference;
        try
        {
            difference = FindDifference();
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            string path = e is JsonException { Path: { } known } ? known.TrimStart('$') : "";
            throw new LossySnapshotException($"{path} cannot be loaded: {e.Message}", e);
        }

        if (difference is not null)
        {
            throw new LossySnapshotException(difference);
        }

        WarnOfReplacedText();
    }

    // No check sees the text in free JSON, or that which a converter writes.
    private void WarnOfReplacedText()
    {
        const string Problem = " is saved with U+FFFD. If that replaces half of a surrogate pair, the text changes when it is "
            + "loaded: cut text only between characters";
        int offset = StateTraits.OffsetOfReplacement(snapshot.Span);
        if (offset >= 0 && _shape?.Reachable(static member => member.IsLoaded).Exists(HasUncheckedText) is true)
        {
            warn(Problem, JsonPaths.At(snapshot.Span, offset) + Problem);
        }
    }

    private string? FindDifference()
    {
        TState copy = load(snapshot);
        if (_traits?.FindLoss(copy, allowsSharing: !serializer.IsStrict, warn) is { } loss)
        {
            return loss;
        }

        MatchingWriter savedAgain = new(snapshot);
        serializer.WriteKeepingNulls(copy, savedAgain);
        if (savedAgain.Matches)
        {
            return null;
        }

        if (_shape is not null)
        {
            // The comparison names the difference, but it needs more memory than the copy.
            string? difference = DiffersOnlyInKeyOrder(copy, _shape.Info.Options.MaxDepth)
                ? null
                : JsonComparison.OfSnapshots.Compare(snapshot, serializer.ToBytesKeepingNulls(copy), _shape);
            return difference is null ? null : difference + Remedy;
        }

        // The bytes of equal states may differ in hash order, which can be ignored only in JSON.
        ulong? saved = HasCustomRestored ? null : Digest.OfJson(snapshot.Span);
        bool isSame = saved is null || saved == Digest.OfJson(serializer.ToBytes(copy));
        return isSame ? null : " is saved as other JSON once it is loaded";
    }

    private bool DiffersOnlyInKeyOrder(TState copy, int depthMax)
    {
        JsonHashingWriter savedAgain = new(depthMax);
        serializer.WriteKeepingNulls(copy, savedAgain);
        return savedAgain.Complete() == JsonHashingWriter.Of(snapshot.Span, depthMax);
    }
}
