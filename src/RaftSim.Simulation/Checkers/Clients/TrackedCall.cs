using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// A request that one server incarnation has received, and the state at that time. Times use that server's clock.
/// </summary>
internal sealed class TrackedCall(IReadOnlyWorld world, SimServer server, ServerRequest request, RequestKind kind)
{
    private readonly int _incarnation = server.Incarnation;
    private readonly SharedStatus _before = server.IsObserved ? server.LastStatus : SharedStatus.Unknown;

    public SimServer Server => server;

    public ServerRequest Request => request;

    public RequestKind Kind => kind;

    public MonoTime At { get; } = server.TimeAt(world.Now.Nanos);

    /// <summary>The highest index that any server had committed.</summary>
    public LogIndex Committed { get; init; } = world.Committed;

    /// <summary>
    /// The term for which another server has forwarded the request; <see langword="null"/> if it came directly from a client.
    /// </summary>
    public Term? ForwardedIn { get; init; }

    public ServerReply? Reply { get; set; }

    public bool IsOpen => Reply is null && server.IsUp && server.Incarnation == _incarnation;

    /// <summary>The server's status before the step in which it received the request.</summary>
    public ref readonly RaftStatus Before => ref _before.Value;

    /// <summary>The server's status at this moment, which may be in the middle of a step.</summary>
    public RaftStatus Status => server.Node?.Consensus?.Status ?? SharedStatus.Unknown.Value;

    public MonoTime Now => server.TimeAt(world.Now.Nanos);

    public Duration Elapsed => Now - At;

    /// <summary>Whether the request has waited so long that the server may time it out.</summary>
    public bool IsExpired => Elapsed >= server.Options.RpcHoldTimeout || Elapsed >= server.Options.RequestTimeout;
}
