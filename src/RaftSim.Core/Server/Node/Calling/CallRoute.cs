namespace RaftSim.Server;

/// <summary>How a client request enters the <see cref="InputQueue"/>.</summary>
internal enum CallRoute : byte
{
    /// <summary>The only pending request, so the calling thread may run the event-loop iteration inline.</summary>
    Inline,

    /// <summary>Triggers an event-loop iteration, which it may share with other inputs.</summary>
    Posted,

    /// <summary>A command that is buffered until its batch is released.</summary>
    Batched,

    /// <summary>A query that joins the next iteration without triggering one.</summary>
    Deferred,
}
