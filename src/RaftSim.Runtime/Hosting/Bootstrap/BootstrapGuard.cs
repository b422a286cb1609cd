namespace RaftSim.Runtime;

/// <summary>
/// Keeps an ignored setting from causing a bootstrap. Servers that all miss their peers would each form a cluster, and
/// acknowledge conflicting writes.
/// </summary>
/// <param name="ignored">Describes an ignored setting that could have prevented a bootstrap, if there is one.</param>
/// <param name="peersSetting">The name under which the user can set the initial peers.</param>
internal sealed class BootstrapGuard(string? ignored, string peersSetting)
{
    /// <summary>Returns why the server must not start, or <see langword="null"/> if it may. Writes nothing.</summary>
    public string? FindRefusal(RaftServerOptions options)
    {
        if (ignored is null || !IsAlone(options))
        {
            return null;
        }

        if (options.DataFolder is not null && !UnusedDirectory.HasNoCluster(options.DataFolder))
        {
            return null;
        }

        return $"{ignored.TrimEnd('.')}. Refusing to bootstrap a new cluster: correct that, or for a "
            + $"one-server cluster list only this server in {peersSetting}";
    }

    private static bool IsAlone(RaftServerOptions options) =>
        options.Peers.Count <= 1 && options.Join.Count == 0 && !options.WaitToJoin && !options.NonVotingServer;
}
