using RaftSim.Raft;

namespace RaftSim.Server;

// A server stops at a command that it does not know. So commands of later versions are proposed only if every server of
// the cluster knows them: restores by an operator, and records of the cluster.
public sealed partial class ServerNode
{
    // Refuses a request while a server runs an older version. If this leader has not heard from a server yet, the request waits.
    private bool IsWaitingForVersions(PendingRequest pending)
    {
        pending.Obstacle = null;
        foreach (ConfiguredServer server in _self.Raft.Configuration.Servers)
        {
            if (server.Id == _self.Id)
            {
                continue;
            }

            if (_members.Find(server)?.Announcement is not { } announcement)
            {
                pending.Obstacle = $"the version of {_members.Display(server.Id)} is not known: start it or remove it first";
            }
            else if (announcement.CommandLevel < ClusterCommand.Level)
            {
                _callers.Complete(pending, TooOld(server.Id, announcement));
                return true;
            }
        }

        return pending.Obstacle is not null;
    }

    private bool IsKnownToAll(int level)
    {
        foreach (ConfiguredServer server in _self.Raft.Configuration.Servers)
        {
            if (server.Id != _self.Id && (_members.Find(server)?.Announcement?.CommandLevel ?? 0) < level)
            {
                return false;
            }
        }

        return true;
    }

    private ErrorReply TooOld(ServerId server, Announcement announcement) => new(
        ServerErrorKind.Refused,
        $"{_members.Display(server)} runs version {announcement.Version}, which cannot do this: upgrade it first");

    // Refuses a request that an older leader would not answer at all.
    private ErrorReply? ObjectionForLeader(ServerRequest request) =>
        request is SaveSnapshotRequest or RestoreSnapshotRequest or GetRecordsRequest or WriteRecordsRequest
        && _members.FindLeader(_self.Raft.Leader)?.Announcement is { } announcement
        && announcement.CommandLevel < ClusterCommand.Level
            ? TooOld(_self.Raft.Leader, announcement)
            : null;
}
