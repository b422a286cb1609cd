namespace RaftSim.Server;

/// <summary>
/// A sink whose <see cref="ISnapshotSink.Commit"/> throws whenever <see cref="ISnapshotSink.Verify"/> would. Verifying it right
/// before the commit would only load the state twice, and either exception stops the server.
/// </summary>
internal interface ISelfVerifyingSink : ISnapshotSink
{
    /// <summary>Verifies any other sink, which may rely on that.</summary>
    static void PrepareCommit(ISnapshotSink sink)
    {
        if (sink is not ISelfVerifyingSink)
        {
            sink.Verify();
        }
    }
}
