namespace RaftSim.Server;

/// <summary>One request in a client session, over all its attempts. Only <see cref="SessionCalls"/> changes it.</summary>
internal sealed class SessionCall(ServerRequest request, MonoTime startedAt)
{
    /// <summary>The request, without the session's sequence numbers.</summary>
    public ServerRequest Request { get; } = request;

    /// <summary>When the call began.</summary>
    public MonoTime StartedAt { get; } = startedAt;

    /// <summary>The sequence number of a command; 0 until it is admitted to the window.</summary>
    public ulong Sequence { get; set; }

    /// <summary>Whether it is a command that must not be sent yet.</summary>
    public bool IsWaiting => Sequence == 0 && Request is ProposeRequest;

    /// <summary>Its node in the wait queue, if it is a command that found the window full.</summary>
    public LinkedListNode<SessionCall>? QueueNode { get; set; }

    /// <summary>The index of the server of the last attempt.</summary>
    public int Server { get; set; }

    /// <summary>When the last attempt began.</summary>
    public MonoTime AttemptedAt { get; set; }

    /// <summary>The backoff before the next attempt.</summary>
    public Duration Backoff { get; set; }

    /// <summary>The number of attempts that have failed.</summary>
    public int Failures { get; set; }

    /// <summary>The number of attempts that were denied because the client's token lacked permission.</summary>
    public int Denials { get; set; }

    /// <summary>The last reply after which the request may have been executed.</summary>
    public ErrorReply? LastUnknownOutcome { get; set; }
}
