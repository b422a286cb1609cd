using System.Globalization;

namespace RaftSim.Autopilot;

// Plans changes for an application that adds and removes servers itself. Source: raft-autopilot, AddServer and RemoveServer.
public static partial class AutopilotEngine
{
    /// <summary>
    /// Plans to add a server. A server that has moved gets its new address and keeps its vote; a new one is added as a non-voter.
    /// Other servers at the same address are removed first, voters before non-voters. There is nothing to do if the server is
    /// already there. The plan is refused if it would remove more voters than a quorum can spare.
    /// </summary>
    /// <param name="raftServers">The latest Raft configuration, committed or not.</param>
    /// <param name="id">The server to add; must not be none (<see cref="ArgumentException"/>).</param>
    /// <param name="address">The address that it listens on.</param>
    /// <param name="unread">
    /// Why the configuration could not be read, which becomes the plan's error; empty if it was read.
    /// </param>
    public static MembershipPlan PlanAddServer(
        IReadOnlyList<RaftServer> raftServers, ServerId id, ServerAddress address, string unread = "")
    {
        ArgumentNullException.ThrowIfNull(raftServers);
        ArgumentNullException.ThrowIfNull(unread);
        if (id.IsNone)
        {
            throw new ArgumentException("The server to add must have an id.", nameof(id));
        }

        if (unread.Length > 0 || raftServers.Any(server => server.Id == id && server.Address == address))
        {
            return new() { Error = unread };
        }

        RaftServer[] conflicting = [.. raftServers.Where(server => server.Id != id && server.Address == address)];
        int voters = VoterCount(raftServers);
        int quorum = Quorum(voters);
        if (VoterCount(conflicting) > voters - quorum)
        {
            return new()
            {
                Error = string.Create(
                    CultureInfo.InvariantCulture,
                    $"refused: would remove too many voters ({voters} voters, quorum {quorum}, {voters - quorum} removable)"),
            };
        }

        bool keepsVote = raftServers.Any(server => server.Id == id && server.Suffrage != RaftSuffrage.NonVoter);
        return new()
        {
            Changes =
            [
                .. conflicting.OrderBy(server => server.Suffrage != RaftSuffrage.Voter).Select(server => Removal(server.Id)),
                new(keepsVote ? MembershipChangeKind.AddVoter : MembershipChangeKind.AddNonVoter, id, address),
            ],
            AsksForPrune = true,
        };
    }

    /// <summary>
    /// Plans to remove a server, if it is there. The plan is refused for the last voter. The caller must check that a majority
    /// of the remaining voters is running.
    /// </summary>
    /// <param name="raftServers">The latest Raft configuration, committed or not.</param>
    /// <param name="id">The server to remove.</param>
    /// <param name="unread">
    /// Why the configuration could not be read, which becomes the plan's error; empty if it was read.
    /// </param>
    public static MembershipPlan PlanRemoveServer(IReadOnlyList<RaftServer> raftServers, ServerId id, string unread = "")
    {
        ArgumentNullException.ThrowIfNull(raftServers);
        ArgumentNullException.ThrowIfNull(unread);
        RaftServer[] removed = [.. raftServers.Where(server => server.Id == id)];
        if (unread.Length > 0 || removed.Length == 0)
        {
            return new() { Error = unread };
        }

        bool isLastVoter = VoterCount(removed) > 0 && VoterCount(removed) == VoterCount(raftServers);
        return isLastVoter
            ? new() { Error = $"refused: {id} is the last voter; promote another server first" }
            : new() { Changes = [Removal(id)] };
    }

    private static MembershipChange Removal(ServerId id) => new(MembershipChangeKind.Remove, id, default);
}
