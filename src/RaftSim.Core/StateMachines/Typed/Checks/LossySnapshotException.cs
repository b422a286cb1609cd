namespace RaftSim.Server;

/// <summary>Thrown instead of providing a snapshot that would load as another state, or not at all.</summary>
/// <param name="difference">A path in the state, and what happens to its value.</param>
/// <param name="cause">The serializer's exception, if any.</param>
internal sealed class LossySnapshotException(string difference, Exception? cause = null)
    : InvalidOperationException($"its snapshot would lose data, so the log is kept: State{difference}", cause);
