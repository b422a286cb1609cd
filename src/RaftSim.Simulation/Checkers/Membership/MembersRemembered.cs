using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that the cluster remembers every server with a log that nobody has removed, so that it can return by itself. A server
/// gets its first entry only after its admission is committed. An absent server is forgotten only on request.
/// <see cref="RemovalReplyChecker"/> checks that a member becomes absent unless its removal was requested.
/// </summary>
internal sealed class MembersRemembered(IReadOnlyWorld world, CommitHistory history) : IChecker
{
    private readonly Lookup<DiskId, bool> _admitted = new();
    private readonly SortedSet<string> _requestedRemovals = new(StringComparer.Ordinal);
    private Configuration _committed = Configuration.Empty;
    private LogIndex _checked;

    /// <inheritdoc/>
    public string Name => "members-remembered";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Requested(int server, ServerRequest request)
    {
        if (request is RemoveServerRequest { Id: { } id })
        {
            _requestedRemovals.Add(id);
        }
        else if (request is LeaveRequest)
        {
            _requestedRemovals.Add(world.Status(server).Self.ToString());
        }
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        while (_checked < history.Last)
        {
            _checked = _checked.Next;
            if (history.EntryAt(_checked) is { Kind: EntryKind.Configuration } entry)
            {
                Commit(world.Configurations.Decode(entry.Payload));
            }
        }

        // The initial peers get the first configuration before it is committed.
        if (observation.Before.LastIndex == LogIndex.Zero && observation.Now.LastIndex > LogIndex.Zero
            && _committed.VoterCount > 0)
        {
            HasJudged = true;
            if (!_admitted.TryFind(observation.Disk, out _))
            {
                throw new ViolationException(Name, $"server {observation.Server} has a log, but its admission is not committed");
            }
        }
    }

    private void Commit(Configuration next)
    {
        foreach (ConfiguredServer server in next.Servers)
        {
            _admitted[server.Disk] = true;
        }

        foreach ((ServerId id, DiskId disk) in _committed.Absent)
        {
            bool isKept = (next.TryFind(id, out ConfiguredServer member) && member.Disk == disk)
                || next.Absent.Any(absent => absent.Disk == disk);

            // The removal of a member, which may be requested by its address, applies to all data directories of its id.
            bool isRequested = _requestedRemovals.Contains(id.ToString())
                || (_committed.Contains(id) && !next.Contains(id) && !next.Absent.Any(absent => absent.Id == id));
            if (!isKept && !isRequested && next.Absent.Count < Limits.ConfigurationServersMax)
            {
                throw new ViolationException(Name, $"the configuration at index {_checked} has forgotten the absent server {id}");
            }
        }

        _committed = next;
    }
}
