using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>Who has sent a <see cref="SimRequest"/>.</summary>
internal enum RequestSender
{
    /// <summary>The test's own code, a job, a fault or a checker.</summary>
    Other,

    /// <summary>A client that sends the workload's generated requests.</summary>
    Workload,

    /// <summary>The workload's <see cref="ISimCaller"/>.</summary>
    CustomClient,
}

/// <summary>A request to a server, and its outcome.</summary>
public sealed class SimRequest
{
    internal SimRequest(ulong id, int server, int incarnation, ServerRequest request, Duration sentAt)
    {
        Id = id;
        Server = server;
        Incarnation = incarnation;
        Request = request;
        AskedAt = sentAt;
    }

    /// <summary>The number of the request in the world.</summary>
    public ulong Id { get; }

    /// <summary>The number of the server that received the request.</summary>
    public int Server { get; }

    /// <summary>The request.</summary>
    public ServerRequest Request { get; }

    /// <summary>When the request was sent, since the start of the world.</summary>
    public Duration AskedAt { get; }

    /// <summary>The reply; <see langword="null"/> until there is one.</summary>
    public ServerReply? Reply { get; internal set; }

    /// <summary>When the reply arrived.</summary>
    public Duration? AnsweredAt { get; internal set; }

    /// <summary>Whether the server stopped before it replied, so that there will be no reply.</summary>
    public bool IsLost { get; internal set; }

    /// <summary>Whether the request has a reply or was lost.</summary>
    public bool IsOver => Reply is not null || IsLost;

    internal int Incarnation { get; }

    /// <summary>Who has sent it.</summary>
    internal RequestSender Sender { get; init; }

    /// <summary>Whether any client of a workload has sent it.</summary>
    internal bool IsFromClient => Sender != RequestSender.Other;

    /// <summary>The client's callback. It receives the reply, or an error if the server has stopped.</summary>
    internal Action<ServerReply>? OnReply { get; init; }
}
