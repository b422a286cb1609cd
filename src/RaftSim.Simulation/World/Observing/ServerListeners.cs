using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

internal delegate void Listener<T>(in T observation);

internal delegate void Listener<TSource, T>(TSource source, in T observation);

/// <summary>
/// The listeners to what a server does, which a user's checker sees, too. Each property is named for the method of
/// <see cref="IChecker"/> that describes it.
/// </summary>
internal sealed class ServerListeners
{
    public delegate void EndListener(int server, in RaftStatus status, ReplicaLog log);

    public Listener<ServerObservation>? Observe { get; set; }

    public Action<int>? Stopped { get; set; }

    public Listener<int, Envelope>? Sent { get; set; }

    public Listener<int, Envelope>? Received { get; set; }

    public Listener<AppliedObservation>? Applied { get; set; }

    public Action<int, int, LogIndex>? Restored { get; set; }

    public Listener<QueryObservation>? Queried { get; set; }

    public Action<int, ServerRequest>? Requested { get; set; }

    public Listener<ReplyObservation>? Replied { get; set; }

    public Listener<int, ServerEvent>? Raised { get; set; }

    public EndListener? Ended { get; set; }
}
