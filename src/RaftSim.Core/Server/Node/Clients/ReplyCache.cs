namespace RaftSim.Server;

/// <summary>
/// Keeps the latest replies to forwarded writes, so that a duplicate gets the same reply. Eviction is safe: the
/// <see cref="CommandWindow"/> still detects the duplicate, which then gets no reply.
/// </summary>
internal sealed class ReplyCache
{
    /// <summary>The memory limit for results, and that for all other replies.</summary>
    public const int BytesMax = 8 << 20;

    private const int OverheadBytes = 256;

    private readonly Lookup<CommandId, ForwardedReply> _replies = new();

    // The origin usually finds a result in its own log, but never a refusal. So results must not evict other replies.
    private readonly EvictionQueue _results = new();
    private readonly EvictionQueue _others = new();

    /// <summary>Returns the reply to an earlier copy of a request; <see langword="null"/> if there is none.</summary>
    public ForwardedReply? Find(ForwardedRequest request) =>
        _replies.TryFind(request.Command, out ForwardedReply reply) && reply.Term == request.Term ? reply : null;

    /// <summary>Adds a reply, and evicts the oldest ones beyond the limit.</summary>
    public void Add(ForwardedReply reply)
    {
        EvictionQueue queue = reply.Reply is CommandReply ? _results : _others;
        _replies[reply.Command] = reply;
        queue.Replies.Enqueue(reply);
        queue.Bytes += SizeOf(reply);
        while (queue.Bytes > BytesMax)
        {
            ForwardedReply oldest = queue.Replies.Dequeue();
            queue.Bytes -= SizeOf(oldest);
            _replies.Remove(oldest.Command);
        }
    }

    private static long SizeOf(ForwardedReply reply) => OverheadBytes + reply.Reply switch
    {
        CommandReply command => command.Result.Length,
        ErrorReply error => (long)error.Text.Length * sizeof(char),
        _ => 0,
    };

    private sealed class EvictionQueue
    {
        public Queue<ForwardedReply> Replies { get; } = new();

        public long Bytes { get; set; }
    }
}
