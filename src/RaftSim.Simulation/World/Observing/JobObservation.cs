using RaftSim.Raft;

namespace RaftSim.Simulation;

/// <summary>An observation of a server that runs a leader job, taken after one of its steps.</summary>
/// <param name="Server">The server.</param>
/// <param name="FencingToken">The fencing token of the job run.</param>
/// <param name="Status">The server's status.</param>
internal readonly record struct JobObservation(int Server, ulong FencingToken, RaftStatus Status)
{
    /// <summary>The log index that clients see as <see cref="FencingToken"/>.</summary>
    public LogIndex Entry { get; init; }

    /// <summary>The last entry that the server's state machine has applied.</summary>
    public LogIndex Applied { get; init; }

    /// <summary>Whether the server was asked to stop.</summary>
    public bool IsStopping { get; init; }

    /// <summary>How long the leadership session lasts without a further confirmation, by the server's clock.</summary>
    public Duration Remaining { get; init; }

    /// <summary>The server's election timeout.</summary>
    public Duration ElectionTimeout { get; init; }
}
