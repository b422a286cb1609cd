namespace RaftSim.Server;

/// <summary>One request in a client session, over all its attempts. Only <see cref="SessionCalls"/> changes it.</summary>
internal sealed class SessionCall(ServerRequest request, MonoTime startedAt)
{
    /// <summary>The request, without the numbers of the session.</summary>
    public ServerRequest Request { get; } = request;

    /// <summary>When the caller came.</summary>
    public MonoTime StartedAt { get; } = startedAt;

    /// <summary>The number of a command; 0 until it has its turn.</summary>
    public ulong Number { get; set; }

    /// <summary>Whether it is a command that must not be sent yet.</summary>
    public bool IsWaiting => Number == 0 && Request is ProposeRequest;

    /// <summary>Its place in the queue, if it is a command that had to wait for its turn.</summary>
    public LinkedListNode<SessionCall>? Place { get; set; }

    /// <summary>The position of the server of the last attempt.</summary>
    public int Server { get; set; }

    /// <summary>When the last attempt began.</summary>
    public MonoTime AskedAt { get; set; }

    /// <summary>How long to wait before the next attempt.</summary>
    public Duration Pause { get; set; }

    /// <summary>The number of attempts that have failed.</summary>
    public int Failures { get; set; }

    /// <summary>The number of attempts that the caller's token did not allow.</summary>
    public int Denials { get; set; }

    /// <summary>The last reply after which the request may have been carried out.</summary>
    public ErrorReply? Unknown { get; set; }
}
