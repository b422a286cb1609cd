using System.Net;
using DotNext.IO;
using DotNext.Net.Cluster.Consensus.Raft.Membership;

namespace RaftSim.DotNext;

/// <summary>The member list that a node is to use. It becomes durable with the next batch, like term and vote.</summary>
/// <param name="initial">The stored or first list.</param>
/// <param name="initialVersion">Its version.</param>
/// <param name="gate">The lock of the log.</param>
/// <param name="changed">Called under that lock when the list must be written.</param>
internal sealed class MemberStore(MemberList initial, long initialVersion, Lock gate, Action changed)
    : IClusterConfigurationStorage<EndPoint>
{
    /// <summary>
    /// The version of a list that only names the candidates that this server may vote for until it has received the log.
    /// </summary>
    public const long Provisional = 0;

    /// <summary>
    /// The version of the initial member list. Every later version is the index of an entry, which is higher.
    /// </summary>
    public const long Initial = 1;

    private volatile Stored _stored = new(initial, initialVersion);
    private volatile MemberList? _override;

    /// <inheritdoc/>
    public event Func<IClusterConfiguration<EndPoint>, CancellationToken, ValueTask>? ConfigurationChanged;

    /// <summary>The stored members.</summary>
    public MemberList List => _stored.List;

    /// <summary>The version of <see cref="List"/>.</summary>
    public long Version => _stored.Version;

    /// <summary>The stored members together with their version.</summary>
    public (MemberList List, long Version) Current
    {
        get
        {
            Stored stored = _stored;
            return (stored.List, stored.Version);
        }
    }

    /// <summary>Stores members, unless this version or a later one is stored. Returns whether it did.</summary>
    public bool Save(MemberList list, long version)
    {
        lock (gate)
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
        lock (gate)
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
        lock (gate)
        {
            _override = null;

            Task? published = ConfigurationChanged?.Invoke(new LatestMemberList(this), CancellationToken.None).AsTask();

            // The handler only enqueues the list, and fails only if the node is stopping. This marks that failure as observed.
            _ = published?.Exception;
        }
    }

    /// <summary>Does nothing, because the log owns the list.</summary>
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
        _stored = new(list, version);
        changed();
        PublishStored();
    }

    private sealed record Stored(MemberList List, long Version);
}
