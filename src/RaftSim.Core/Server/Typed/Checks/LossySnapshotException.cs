namespace RaftSim.Server;

/// <summary>Thrown instead of capturing a snapshot that would load as another state, or not at all.</summary>
internal sealed class LossySnapshotException(string reason, Exception? cause = null)
    : InvalidOperationException($"its snapshot would lose data, so the log is kept: {reason}", cause);
