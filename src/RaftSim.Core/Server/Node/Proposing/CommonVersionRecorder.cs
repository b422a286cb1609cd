using RaftSim.Raft;

namespace RaftSim.Server;

// The recorded version must not exceed that of a member, which would halt at a command that it does not support:
// 1. It rises only to what every server in the latest configuration has announced.
// 2. It falls before an older server is added, and when a member or the leader itself was downgraded.
// 3. A leader relies on it only for members that it has not heard from, and only after it has applied all earlier terms.

/// <summary>Keeps <see cref="ClusterState.CommonVersion"/> up to date, on a leader that is ready.</summary>
internal sealed class CommonVersionRecorder(
    ThisServer self, WallClock wallClock, IdGenerator identities, MemberDirectory members, ClusterState state, Proposer proposer)
{
    private (Term Term, SupportedVersion Version) _proposed;

    private SupportedVersion Latest => _proposed.Term == self.Raft.Term ? _proposed.Version : state.CommonVersion;

    private SupportedVersion Own => new(ClusterCommand.CurrentLevel, self.CodeVersion);

    /// <summary>Proposes the first autopilot settings with the common version. Returns whether the entry was accepted.</summary>
    public bool TryInitialize(MonoTime now) => TryPropose(LowestOfMembers(), now);

    /// <summary>Records the common version if the announcement of a member has changed it.</summary>
    public void HandleAnnouncement(Announcement announcement, MonoTime now)
    {
        if (Own.Min(announcement.Supported) == Latest)
        {
            return;
        }

        SupportedVersion lowest = LowestOfMembers();
        if (lowest != Latest)
        {
            TryPropose(lowest, now);
        }
    }

    /// <summary>Lowers the common version for a server that is about to be added. Returns false if that must wait.</summary>
    public bool TryInclude(Announcement joiner, MonoTime now)
    {
        SupportedVersion lowest = Latest.Min(joiner.Supported);
        return lowest == Latest || TryPropose(lowest, now);
    }

    private SupportedVersion LowestOfMembers()
    {
        SupportedVersion lowest = Own;
        foreach (ConfiguredServer server in self.Raft.Configuration.Servers)
        {
            if (server.Id != self.Id)
            {
                lowest = lowest.Min(members.Find(server)?.Announcement?.Supported ?? Latest);
            }
        }

        return lowest;
    }

    // Every release can apply this command, and it leaves existing settings unchanged.
    private bool TryPropose(SupportedVersion version, MonoTime now)
    {
        InitializeAutopilotCommand command = new(self.Options.InitialAutopilot)
        {
            Id = identities.NextCommand(self.Id),
            Time = wallClock.At(now),
            CommonVersion = version,
        };
        if (proposer.ProposeInternal(command, now) is null)
        {
            return false;
        }

        _proposed = (self.Raft.Term, version);
        return true;
    }
}
