using System.Collections.Immutable;
using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>A view of the raw, undecoded ACL records. The simulated API does not read their values.</summary>
/// <param name="Records">The records by their names.</param>
internal sealed record RecordSet(ImmutableSortedDictionary<string, ClusterRecord> Records) : IRecordView<RecordSet>
{
    /// <summary>No records.</summary>
    public static RecordSet None => new(ImmutableSortedDictionary.Create<string, ClusterRecord>(StringComparer.Ordinal));

    /// <inheritdoc/>
    public RecordSet With(ClusterRecord record, ulong shift) => new(Records.SetItem(record.Name, record));

    /// <inheritdoc/>
    public RecordSet Without(string name) => new(Records.Remove(name));
}
