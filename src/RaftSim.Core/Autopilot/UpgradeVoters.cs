namespace RaftSim.Autopilot;

/// <summary>
/// Decides how many voters survive an upgrade. Other files only store or carry that number, or ask this class.
/// </summary>
/// <remarks>
/// <para>
/// The rule: an upgrade ends with as many voters as it began with. An older server keeps its vote until that many newer
/// ones are ready, and while voters are missing, every server may vote whatever its version. A voter that fails still
/// counts, because it may only be rebooting for the upgrade. A voter that leaves, or that an operator removes, does not
/// count until it returns. Read replicas never count.
/// </para>
/// <para>
/// Every leader must know the number, so each change of the Raft configuration writes a record of it, an
/// <see cref="UpgradeStart"/>. There are three forms:
/// </para>
/// <list type="bullet">
/// <item>No record: the number is that of the present voters.</item>
/// <item>A number without a version: all servers ran one version at the last change, but voters were missing. The number
/// includes read replicas that still vote. The record ends when there are that many voters again.</item>
/// <item>A number with a version: the cluster is upgrading to that version. The record ends, or loses its version, with the
/// first change after all servers run one version.</item>
/// </list>
/// <para>
/// Two lists are stored with it. <i>Missed</i> voters were removed without being asked for, and still count; the list ends
/// with the record. Voters that were <i>given up</i> no longer count, and raise the number if they return.
/// </para>
/// <para>
/// The static methods read the record and plan with it. An instance writes the record for one change.
/// </para>
/// </remarks>
/// <param name="recorded">The record in the configuration before the change.</param>
/// <param name="servers">The servers of that configuration.</param>
/// <param name="missed">Its missed voters.</param>
/// <param name="givenUp">The voters that it has given up, latest last.</param>
/// <param name="state">The current state of the leader's autopilot, which has the versions and tags.</param>
internal sealed class UpgradeVoters(
    UpgradeStart recorded,
    IReadOnlyList<RaftServer> servers,
    IReadOnlyList<ServerId> missed,
    IReadOnlyList<ServerId> givenUp,
    AutopilotState? state)
{
    private readonly int _voters = AutopilotEngine.VoterCount(servers);

    // ---- Reading: which number holds now?

    /// <summary>Returns the record, or the present voters if there is no record. This is the input of autopilot.</summary>
    public static UpgradeStart Read(UpgradeStart recorded, int voters) => recorded.Voters > 0 ? recorded : new(voters, "");

    /// <summary>Returns the number for an upgrade to the newest version, with that version.</summary>
    /// <param name="read">The result of <see cref="Read"/>; the default if the caller of autopilot keeps no record.</param>
    /// <param name="servers">All servers.</param>
    /// <param name="newest">The newest version among them.</param>
    public static UpgradeStart StartOf(UpgradeStart read, IReadOnlyList<PolicyServer> servers, UpgradeVersion? newest)
    {
        if (read.Voters == 0)
        {
            return default;
        }

        bool hasVersion = !string.IsNullOrEmpty(read.Version);
        if (hasVersion && IsUnderWay(UpgradeVersion.Parse(read.Version), servers))
        {
            return read;
        }

        // No change has been made in this upgrade, or it would be recorded. So the voters are still those that it began
        // with, and those that an earlier upgrade has lost are still missing.
        int replicas = servers.Count(static server => server.Votes && server.IsReplica);
        int present = servers.Count(static server => server.Votes) - replicas;
        return new(hasVersion ? Math.Max(read.Voters, present) : Math.Max(1, read.Voters - replicas), newest?.Text ?? "");
    }

    /// <summary>Returns the upgrade that a state reports for the next record; the default if all run one version.</summary>
    public static UpgradeStart InProgress(PolicyView view) =>
        view.Servers.All(static server => server.IsTarget) ? default : view.Upgrade;

    // An upgrade goes on while some servers are older than its target, and others may run it. If none does, the cluster has
    // returned to older versions since. A server without a vote that this leader has not heard does not matter.
    private static bool IsUnderWay(UpgradeVersion target, IReadOnlyList<PolicyServer> servers)
    {
        return servers.Any(IsOlder) && servers.Any(server => !IsOlder(server) && (server.IsKnown || server.Votes));

        bool IsOlder(PolicyServer server) => server.IsKnown && UpgradeVersion.Compare(server.Version, target) < 0;
    }

    // ---- Planning: what does the number allow?

    /// <summary>
    /// Returns how many newer servers must be ready before they get votes: one for each older voter, and enough for the
    /// zones of the older servers.
    /// </summary>
    public static int NeededToPromote(IReadOnlyList<PolicyServer> older) =>
        Math.Max(older.Count(static server => server.Votes), Needed(PolicyView.ByZone(older).Count()));

    /// <summary>Returns how many newer servers must be ready before older ones lose their votes.</summary>
    public static int NeededToDemote(PolicyView view) => Needed(view.Upgrade.Voters);

    /// <summary>Returns whether fewer voters are alive than the upgrade began with. A dead server may keep its vote.</summary>
    public static bool AreMissing(PolicyView view) =>
        view.Eligible.Count(static server => server is { Votes: true, IsAlive: true }) < view.Upgrade.Voters;

    /// <summary>
    /// Returns whether the newer servers alone are too few for the number, for example because one was removed while it
    /// rebooted. Then every server votes, and none is demoted. With zones, each zone makes up for its own voter instead.
    /// </summary>
    /// <param name="view">All servers.</param>
    /// <param name="ready">The newer servers that are healthy voters or may get a vote now.</param>
    /// <param name="couldTakeOver">Whether they are enough to be promoted.</param>
    public static bool AreShort(PolicyView view, int ready, bool couldTakeOver) =>
        view.Eligible.All(static server => server.Zone.Length == 0)
        && ready < NeededToDemote(view)
        && (AreMissing(view) || (couldTakeOver && view.Eligible.Any(static server => server.Votes && !server.IsTarget)));

    // The last one of an even number of voters does not add to the failure tolerance, so it needs no replacement.
    private static int Needed(int voters) => voters > 3 && voters % 2 == 0 ? voters - 1 : voters;

    // ---- Writing: how does a change of the configuration move the number?

    /// <summary>Returns the record after a change that adds or takes no vote, such as a new address.</summary>
    public VoterNote Unchanged() => new(Carried(_voters), givenUp);

    /// <summary>Returns the record after a server is added. It has no vote yet.</summary>
    public VoterNote Added(ServerId server, bool isReplica)
    {
        UpgradeStart start = Carried(_voters);
        if (!givenUp.Contains(server))
        {
            // A missed voter that returns as a read replica will never vote again.
            return new(isReplica && missed.Contains(server) ? Without(server, start) : start, givenUp);
        }

        List<ServerId> others = [.. givenUp];
        others.Remove(server);
        return new(isReplica ? start : start with { Voters = Read(start, _voters).Voters + 1 }, others);
    }

    /// <summary>Returns the record after a server gets a vote.</summary>
    public VoterNote Promoted()
    {
        // A voter beyond the number takes the place of the one that was given up first.
        UpgradeStart start = Carried(_voters + 1);
        bool isExtra = _voters >= Math.Max(start.Voters, recorded.Voters);
        return new(start, isExtra ? [.. givenUp.Skip(1)] : givenUp);
    }

    /// <summary>Returns the record after autopilot takes a server's vote.</summary>
    public VoterNote Demoted(ServerId server) => new(WithoutReplica(server, Carried(_voters)), givenUp);

    /// <summary>Returns the record after a server is removed, or an operator gives up one that was removed before.</summary>
    /// <param name="server">The server.</param>
    /// <param name="isWanted">Whether an operator or the server itself asked for it.</param>
    public VoterNote Removed(ServerId server, bool isWanted)
    {
        // The first voter that goes may be the first one that reboots for an upgrade. So a record begins here.
        UpgradeStart start = IsVoter(server) && Upgrade.Voters == 0
            ? new(Math.Max(recorded.Voters, _voters), "")
            : Carried(_voters);
        if (!isWanted)
        {
            return new(WithoutReplica(server, start), givenUp);
        }

        UpgradeStart less = IsVoter(server) || missed.Contains(server) ? Without(server, start) : start;
        return new(less, less.Voters < start.Voters ? [.. givenUp, server] : givenUp);
    }

    /// <summary>Returns whether a server becomes a missed voter if it is removed and may return.</summary>
    public bool WouldMiss(ServerId server) => IsVoter(server) && !IsReplica(server);

    // The current upgrade; the default if the leader knows that no upgrade is in progress.
    private UpgradeStart Upgrade
    {
        get
        {
            // A new leader cannot decide that an upgrade is over before it knows every server's version.
            if (state is not { Upgrade.Start: var seen }
                || (seen.Voters == 0 && state.Servers.Any(static server => server.Server.Version.Length == 0)))
            {
                return recorded;
            }

            // For the same upgrade the record may be newer than the state, because a removal or a return has changed it.
            bool isSame = recorded.Voters > 0 && seen.Voters > 0
                && string.Equals(recorded.Version, seen.Version, StringComparison.Ordinal);
            return isSame ? recorded : seen;
        }
    }

    // The record that goes on if there are this many voters after the change. Outside of an upgrade it lasts only while
    // voters are missing.
    private UpgradeStart Carried(int voters) => Upgrade switch
    {
        { Voters: > 0 } upgrade => upgrade,
        _ => voters < recorded.Voters ? new(recorded.Voters, "") : default,
    };

    // Lowers the number by one, unless the other servers are enough to take the place of this one.
    private UpgradeStart Without(ServerId gone, UpgradeStart start)
    {
        int others = servers.Count(server => server.Id != gone && !IsReplica(server.Id));
        return others < start.Voters ? start with { Voters = start.Voters - 1 } : start;
    }

    // A record without a version includes the read replicas that vote. Such a vote needs no successor when it goes.
    private UpgradeStart WithoutReplica(ServerId server, UpgradeStart start) =>
        start.Voters > 1 && string.IsNullOrEmpty(start.Version) && IsVoter(server) && IsReplica(server)
            ? start with { Voters = start.Voters - 1 }
            : start;

    private bool IsVoter(ServerId id) => servers.Any(server => server.Id == id && server.Suffrage == RaftSuffrage.Voter);

    private bool IsReplica(ServerId id) => state?.Find(id) is { } known && ServerTraits.IsReadReplica(known.Server);
}

/// <summary>What a change of the configuration stores for <see cref="UpgradeVoters"/>.</summary>
/// <param name="Start">The record; 0 voters means that no record is stored.</param>
/// <param name="GivenUp">The voters that were given up, latest last.</param>
internal readonly record struct VoterNote(UpgradeStart Start, IReadOnlyList<ServerId> GivenUp);
