using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Simulation.Checkers;

/// <summary>The actual properties of a server, independent of what other servers know about it.</summary>
/// <param name="Number">The server's number in the world.</param>
/// <param name="Version">The server's build version.</param>
/// <param name="Meta">The server's tags.</param>
internal sealed record ServerMetadata(int Number, string Version, IReadOnlyDictionary<string, string> Meta)
{
    /// <summary>Returns the properties that a server has announced. They do not include its number.</summary>
    public static ServerMetadata Of(AutopilotServer announced) => new(0, announced.Version, announced.Meta);

    /// <summary>Returns the actual properties of a server, independent of what the others have heard.</summary>
    public static ServerMetadata Of(SimServer server) => new(server.Number, server.Options.Version, server.Options.Meta);

    /// <summary>Whether the server must never vote.</summary>
    public bool IsReadReplica => ReferenceRules.IsReadReplica(Meta);

    /// <summary>Whether the server has a redundancy zone, even if zones are off.</summary>
    public bool HasZone => ReferenceRules.HasZone(Meta);

    /// <summary>Returns the server's zone; empty if it has none, or if zones are off.</summary>
    public string GetZone(AutopilotConfig config) => ReferenceRules.ZoneOf(Meta, config);

    /// <summary>Returns the version used for upgrade migration.</summary>
    public string GetVersion(AutopilotConfig config) => ReferenceRules.VersionOf(Version, Meta, config);
}

/// <summary>
/// Finds servers by any id that they ever had, and knows which of them are up. It never reports a violation.
/// </summary>
/// <param name="metadataOf">Returns the properties of a server, by its number.</param>
internal sealed class ServerRegistry(Func<int, ServerMetadata> metadataOf) : IBuiltInChecker
{
    private readonly Lookup<ServerId, int> _numbers = new();

    // The id and the disk of each server that is up.
    private readonly PerServer<(ServerId Id, DiskId Disk)?> _up = new(_ => null);

    /// <inheritdoc/>
    public string Name => "registry";

    /// <inheritdoc/>
    public bool ObservesClones => false;

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        (ServerId Id, DiskId Disk) seen = (observation.Now.Self, observation.Disk);
        if (_up[observation.Server] != seen)
        {
            _numbers[seen.Id] = observation.Server;
            _up[observation.Server] = seen;
        }
    }

    /// <inheritdoc/>
    public void Stopped(int server) => _up[server] = null;

    /// <summary>Returns the server that has, or once had, an id; <see langword="null"/> if no server ever had it.</summary>
    public ServerMetadata? Find(ServerId id) => _numbers.TryFind(id, out int number) ? metadataOf(number) : null;

    /// <summary>Returns whether a server is up and uses the configured disk.</summary>
    public bool IsUp(in ConfiguredServer server) =>
        _numbers.TryFind(server.Id, out int number) && _up[number]?.Disk == server.Disk;
}
