using System.Collections.Immutable;
using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>A view of the raw, undecoded ACL records. The simulated API does not read their values.</summary>
/// <param name="Records">The records by their names.</param>
internal sealed record RawAclRecordView(ImmutableSortedDictionary<string, ClusterRecord> Records)
    : IAclRecordView<RawAclRecordView>
{
    /// <summary>No records.</summary>
    public static RawAclRecordView None => new(ImmutableSortedDictionary.Create<string, ClusterRecord>(StringComparer.Ordinal));

    /// <inheritdoc/>
    public RawAclRecordView With(ClusterRecord record, ulong restoreIndexOffset) => new(Records.SetItem(record.Name, record));

    /// <inheritdoc/>
    public RawAclRecordView Without(string name) => new(Records.Remove(name));
}
