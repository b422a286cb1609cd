using System.Net;
using DotNext.IO;
using DotNext.Net.Cluster.Consensus.Raft.Membership;
using RaftSim.Runtime;

namespace RaftSim.DotNext;

/// <summary>
/// Persists DotNext's member list (see <see cref="MemberFileFormat"/>). DotNext's own storage class is not used because it can
/// leave an empty file after a crash, does not sync the directory entry of a new file, and makes the file world-readable.
/// </summary>
internal sealed class MemberFile : IClusterConfigurationStorage<EndPoint>
{
    /// <summary>
    /// The version of a list that only names the candidates that this server may vote for until it has received the log.
    /// </summary>
    public const long Provisional = 0;

    /// <summary>
    /// The version of the initial member list. Every later version is the index of an entry, which is higher.
    /// </summary>
    public const long Initial = 1;

    private readonly Lock _gate = new();
    private readonly string _file;
    private volatile Stored _stored = new(MemberList.Of([]), -1);
    private volatile MemberList? _override;
    private bool _lacksChecksum;

    /// <summary>Loads the file. A missing or corrupt file counts as no stored list.</summary>
    public MemberFile(string file)
    {
        _file = file;
        if (MemberFileFormat.Read(file) is var (list, version, hasChecksum))
        {
            _stored = new(list, version);
            _lacksChecksum = !hasChecksum;
        }
    }

    /// <inheritdoc/>
    public event Func<IClusterConfiguration<EndPoint>, CancellationToken, ValueTask>? ConfigurationChanged;

    /// <summary>Measures the syncs.</summary>
    public SyncMonitor Syncs { get; init; } = SyncMonitor.None;

    /// <summary>The stored members.</summary>
    public MemberList List => _stored.List;

    /// <summary>The version of <see cref="List"/>; negative while nothing is stored.</summary>
    public long Version => _stored.Version;

    /// <summary>The stored members together with their version.</summary>
    public (MemberList List, long Version) Current => _stored is var (list, version) ? (list, version) : default;

    /// <summary>Rewrites a file of format 1, which adds the checksum.</summary>
    public void Migrate()
    {
        lock (_gate)
        {
            if (_lacksChecksum)
            {
                Write(List, Version);
            }
        }
    }

    /// <summary>Stores members durably, unless this version or a later one is stored. Returns whether it did.</summary>
    public bool Save(MemberList list, long version)
    {
        lock (_gate)
        {
            if (version <= Version)
            {
                return false;
            }

            Write(list, version);
            return true;
        }
    }

    /// <summary>Stores members as <see cref="Provisional"/>, unless the stored version is no longer the expected one.</summary>
    public void SaveProvisional(MemberList list, long expectedVersion)
    {
        lock (_gate)
        {
            if (Version == expectedVersion)
            {
                Write(list, Provisional);
            }
        }
    }

    /// <summary>Overrides the member list that a starting node loads, until <see cref="PublishStored"/> is called.</summary>
    public void Override(MemberList list) => _override = list;

    /// <summary>Clears any override and publishes the stored member list to the running node.</summary>
    public void PublishStored()
    {
        lock (_gate)
        {
            _override = null;

            // The handler only enqueues the list, and fails only if the node is stopping.
            _ = ConfigurationChanged?.Invoke(new LatestMemberList(this), CancellationToken.None).AsTask().Exception;
        }
    }

    /// <summary>Does nothing, because the file is open only while it is read or written.</summary>
    public void Dispose()
    {
    }

    async ValueTask<bool> IClusterConfigurationStorage.SaveConfigurationAsync<TConfiguration>(
        TConfiguration configuration, long configurationVersion, CancellationToken token) =>
        Save(MemberList.Decode(await configuration.ToByteArrayAsync(token: token).ConfigureAwait(false)), configurationVersion);

    ValueTask<(IDataTransferObject Configuration, long Version)> IClusterConfigurationStorage.LoadConfigurationAsync(
        CancellationToken token) => new(Current);

    ValueTask<IClusterConfiguration<EndPoint>> IClusterConfigurationStorage<EndPoint>.LoadConfigurationAsync(
        CancellationToken token) => new(_override ?? List);

    private void Write(MemberList list, long version)
    {
        using (Syncs.Measure())
        {
            AtomicFile.Replace(_file, MemberFileFormat.Encode(list, version));
        }

        using (Syncs.Measure(isDirectory: true))
        {
            FileSync.SyncDirectory(Path.GetDirectoryName(_file)!);
        }

        _stored = new(list, version);
        _lacksChecksum = false;
        PublishStored();
    }

    private sealed record Stored(MemberList List, long Version);
}
