namespace RaftSim.Server;

/// <summary>
/// Limits the bytes of the requests that wait in one place. A request is refused only once the budget is used up, so one of any
/// size fits. Small requests have a budget of their own, so that large ones starve neither reads nor operators.
/// </summary>
/// <param name="bytesMax">The budget for large requests, and that for small ones.</param>
internal sealed class RequestBudget(long bytesMax)
{
    /// <summary>The size up to which a request is small.</summary>
    public const int SmallBytesMax = 4 << 10;

    // The objects that track a request.
    private const int OverheadBytes = 512;

    private long _smallBytes;
    private long _largeBytes;

    /// <summary>Returns the reply to a request whose budget is used up; otherwise <see langword="null"/>.</summary>
    public ErrorReply? RejectionReason(ServerRequest request)
    {
        long used = UsedBy(PayloadBytesOf(request));
        return used < bytesMax
            ? null
            : new(ServerErrorKind.Busy, $"requests with {used} bytes are already waiting: retry, or give the server more memory");
    }

    /// <summary>Counts a request that begins to wait.</summary>
    public void Add(ServerRequest request)
    {
        long bytes = PayloadBytesOf(request);
        UsedBy(bytes) += bytes + OverheadBytes;
    }

    /// <summary>Stops counting a request that was added.</summary>
    public void Remove(ServerRequest request)
    {
        long bytes = PayloadBytesOf(request);
        UsedBy(bytes) -= bytes + OverheadBytes;
    }

    /// <summary>Stops counting all requests.</summary>
    public void Clear()
    {
        _smallBytes = 0;
        _largeBytes = 0;
    }

    // A request is counted before it is validated.
    private static long PayloadBytesOf(ServerRequest request) => request switch
    {
        ProposeRequest propose => (long)propose.Payload.Length + propose.RemovedParts.Length,
        QueryRequest query => query.Query.Length,
        RestoreSnapshotRequest restore => restore.Payload.Length,
        WriteRecordsRequest { Writes: { } writes } => writes.Sum(static write => write?.Value?.Length ?? 0L),
        _ => 0,
    };

    private ref long UsedBy(long payloadBytes) => ref payloadBytes > SmallBytesMax ? ref _largeBytes : ref _smallBytes;
}
