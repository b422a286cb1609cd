using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>Finds why a server with valid settings must not start: it would lose writes, or its cluster.</summary>
internal static class StartRefusals
{
    /// <summary>Returns the reason, or <see langword="null"/> if the server may start. Writes nothing.</summary>
    public static string? Find(RaftServerOptions options)
    {
        if (options.DataFolder is null)
        {
            return options.Ephemeral
                ? null
                : $"DataFolder: must be set, or {options.Name} loses all writes when it stops. If you want that, set Ephemeral";
        }

        if (ServerEndpoints.JoinsWithoutPort(options))
        {
            return $"{options.Name} would listen at another port after each restart, where its cluster cannot find it: "
                + $"set {SettingNames.Bind} to an IP address of this machine and a fixed port";
        }

        return null;
    }
}
