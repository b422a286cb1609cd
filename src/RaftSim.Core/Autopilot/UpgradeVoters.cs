namespace RaftSim.Autopilot;

/// <summary>
/// Tracks the target voter count: how many voters an upgrade must end with. Other code only stores or passes on that count.
/// </summary>
/// <remarks>
/// <para>
/// The invariant: an upgrade ends with as many voters as it began with. An older server stays a voter until that many newer ones
/// are ready, and while voters are missing, any server may be promoted regardless of its version. A voter that fails still
/// counts, because it may only be rebooting for the upgrade. A voter that leaves, or that an operator removes, does not count
/// until it returns. Read replicas never count.
/// </para>
/// <para>
/// Every leader must know the target count, so each Raft configuration change stores it in a record, an
/// <see cref="UpgradeStart"/>. There are three forms:
/// </para>
/// <list type="bullet">
/// <item>No record: the target is the current number of voters.</item>
/// <item>A count without a version: all servers ran one version at the last change, but voters were missing. The count includes
/// read replicas that still vote. The record is cleared when there are that many voters again.</item>
/// <item>A count with a version: the cluster is upgrading to that version. The record is cleared, or loses its version, with the
/// first change after all servers run one version.</item>
/// </list>
/// <para>
/// Two lists are stored with it. <i>Absent</i> voters (<c>AbsentServer.IsMissed</c>) were removed automatically, and still count;
/// that list is cleared with the record. <i>Retired</i> voters (<c>Configuration.GivenUp</c>) were removed on request and no
/// longer count; they raise the target count if they return.
/// </para>
/// <para>
/// The static methods read the record and plan with it. An instance writes the record for one change.
/// </para>
/// </remarks>
/// <param name="recorded">The record in the configuration before the change.</param>
/// <param name="servers">The servers of that configuration.</param>
/// <param name="absentVoters">Its absent voters.</param>
/// <param name="retired">Its retired voters, latest last.</param>
/// <param name="state">The current state of the leader's autopilot, which has the versions and tags.</param>
internal sealed class UpgradeVoters(
    UpgradeStart recorded,
    IReadOnlyList<RaftServer> servers,
    IReadOnlyList<ServerId> absentVoters,
    IReadOnlyList<ServerId> retired,
    AutopilotState? state)
{
    private readonly int _voters = AutopilotEngine.VoterCount(servers);

    // ---- Reading the target count

    /// <summary>Returns the record, or the current voter count if there is no record. This is the input of autopilot.</summary>
    public static UpgradeStart Read(UpgradeStart recorded, int voters) => recorded.Voters > 0 ? recorded : new(voters, "");

    /// <summary>Returns the target count for an upgrade to the newest version, with that version.</summary>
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
        if (hasVersion && IsInProgress(UpgradeVersion.Parse(read.Version), servers))
        {
            return read;
        }

        // No change has been made in this upgrade, or it would be recorded. So the voters are still those that it began
        // with, and those that an earlier upgrade has lost are still missing.
        int replicas = servers.Count(static server => server.IsVoter && server.IsReplica);
        int present = servers.Count(static server => server.IsVoter) - replicas;
        int target = hasVersion ? Math.Max(read.Voters, present) : Math.Max(1, read.Voters - replicas);
        return new(target, newest?.Text ?? "");
    }

    /// <summary>Returns the upgrade that a state reports for the next record; the default if all run one version.</summary>
    public static UpgradeStart InProgress(PolicyView view) =>
        view.Servers.All(static server => server.IsNewest) ? default : view.Upgrade;

    // An upgrade is in progress while some servers are older than its target version, and others may run that version. If none
    // does, the cluster has been rolled back since. Non-voters that this leader has not heard from are ignored.
    private static bool IsInProgress(UpgradeVersion target, IReadOnlyList<PolicyServer> servers)
    {
        return servers.Any(IsOlder) && servers.Any(server => !IsOlder(server) && (server.HasMetadata || server.IsVoter));

        bool IsOlder(PolicyServer server) => server.HasMetadata && UpgradeVersion.Compare(server.Version, target) < 0;
    }

    // ---- Planning promotions and demotions

    /// <summary>
    /// Returns how many newer servers must be ready before they are promoted: one for each older voter, and enough for the zones
    /// of the older servers.
    /// </summary>
    public static int NeededToPromote(IReadOnlyList<PolicyServer> older) =>
        Math.Max(older.Count(static server => server.IsVoter), Needed(PolicyView.ByZone(older).Count()));

    /// <summary>Returns how many newer servers must be ready before older ones are demoted.</summary>
    public static int NeededToDemote(PolicyView view) => Needed(view.Upgrade.Voters);

    /// <summary>Returns whether fewer voters are alive than the upgrade began with. A dead server may still be a voter.</summary>
    public static bool AreMissing(PolicyView view) =>
        view.Eligible.Count(static server => server is { IsVoter: true, IsAlive: true }) < view.Upgrade.Voters;

    /// <summary>
    /// Returns whether the newer servers alone are too few for the target count, for example because one was removed while it
    /// rebooted. Then every server votes, and none is demoted. With zones, each zone replaces its own voter instead.
    /// </summary>
    /// <param name="view">All servers.</param>
    /// <param name="ready">The newer servers that are healthy voters or can be promoted now.</param>
    /// <param name="couldTakeOver">Whether they are enough to be promoted.</param>
    public static bool HasShortfall(PolicyView view, int ready, bool couldTakeOver) =>
        view.Eligible.All(static server => server.Zone.Length == 0)
        && ready < NeededToDemote(view)
        && (AreMissing(view) || (couldTakeOver && HasOlderVoter(view)));

    private static bool HasOlderVoter(PolicyView view) => view.Eligible.Any(static server => server.IsVoter && !server.IsNewest);

    // The last one of an even number of voters does not add to the failure tolerance, so it needs no replacement.
    private static int Needed(int voters) => voters > 3 && voters % 2 == 0 ? voters - 1 : voters;

    // ---- Updating the record for a configuration change

    /// <summary>Returns the record after a change that does not affect the voter set, such as a new address.</summary>
    public UpgradeRecord Unchanged() => new(CarryOver(_voters), retired);

    /// <summary>Returns the record after a server is added. It starts as a non-voter.</summary>
    public UpgradeRecord Added(ServerId server, bool isReplica)
    {
        UpgradeStart start = CarryOver(_voters);
        if (!retired.Contains(server))
        {
            // An absent voter that returns as a read replica will never vote again.
            return new(isReplica && absentVoters.Contains(server) ? Without(server, start) : start, retired);
        }

        List<ServerId> others = [.. retired];
        others.Remove(server);
        return new(isReplica ? start : start with { Voters = Read(start, _voters).Voters + 1 }, others);
    }

    /// <summary>Returns the record after a promotion.</summary>
    public UpgradeRecord Promoted()
    {
        // A voter beyond the target count replaces the earliest retired voter.
        UpgradeStart start = CarryOver(_voters + 1);
        bool isExtra = _voters >= Math.Max(start.Voters, recorded.Voters);
        return new(start, isExtra ? [.. retired.Skip(1)] : retired);
    }

    /// <summary>Returns the record after autopilot demotes a server.</summary>
    public UpgradeRecord Demoted(ServerId server) => new(WithoutReplica(server, CarryOver(_voters)), retired);

    /// <summary>Returns the record after a server is removed, or an operator retires one that was removed before.</summary>
    /// <param name="server">The server.</param>
    /// <param name="isRequested">Whether an operator or the server itself requested the removal.</param>
    public UpgradeRecord Removed(ServerId server, bool isRequested)
    {
        // The first voter to be removed may be the first one that reboots for an upgrade. So a record begins here.
        UpgradeStart start = IsVoter(server) && Upgrade.Voters == 0
            ? new(Math.Max(recorded.Voters, _voters), "")
            : CarryOver(_voters);
        if (!isRequested)
        {
            return new(WithoutReplica(server, start), retired);
        }

        // A voter that is counted may be neither: it has returned as a non-voter, or its removal was interrupted on DotNext.
        bool isCounted = IsVoter(server) || absentVoters.Contains(server)
            || (!IsReplica(server) && OthersThan(server) + absentVoters.Count < start.Voters);
        UpgradeStart reduced = isCounted ? Without(server, start) : start;
        return new(reduced, reduced.Voters < start.Voters ? [.. retired, server] : retired);
    }

    /// <summary>Returns whether a server still counts, as an absent voter, if it is removed and may return.</summary>
    public bool CountsWhileAbsent(ServerId server) => IsVoter(server) && !IsReplica(server);

    // The current upgrade; the default if the leader knows that no upgrade is in progress.
    private UpgradeStart Upgrade
    {
        get
        {
            // A new leader cannot decide that an upgrade is over before it knows every server's version.
            if (state is not { Upgrade.Start: var seen } || (seen.Voters == 0 && HasUnknownVersion(state)))
            {
                return recorded;
            }

            // For the same upgrade the record may be newer than the state, because a removal or a return has changed it.
            bool isSame = recorded.Voters > 0 && seen.Voters > 0
                && string.Equals(recorded.Version, seen.Version, StringComparison.Ordinal);
            return isSame ? recorded : seen;
        }
    }

    // The record to carry over if there are this many voters after the change. Outside of an upgrade it lasts only while voters
    // are missing.
    private UpgradeStart CarryOver(int voters) => Upgrade switch
    {
        { Voters: > 0 } upgrade => upgrade,
        _ => voters < recorded.Voters ? new(recorded.Voters, "") : default,
    };

    // Decrements the target count, unless the other servers are enough to take the place of this one.
    private UpgradeStart Without(ServerId removed, UpgradeStart start) =>
        OthersThan(removed) < start.Voters ? start with { Voters = start.Voters - 1 } : start;

    private int OthersThan(ServerId removed) => servers.Count(server => server.Id != removed && !IsReplica(server.Id));

    // A record without a version includes the read replicas that vote. They need no replacement when they are demoted or removed.
    private UpgradeStart WithoutReplica(ServerId server, UpgradeStart start) =>
        start.Voters > 1 && string.IsNullOrEmpty(start.Version) && IsVoter(server) && IsReplica(server)
            ? start with { Voters = start.Voters - 1 }
            : start;

    private static bool HasUnknownVersion(AutopilotState current) =>
        current.Servers.Any(static server => server.Server.Version.Length == 0);

    private bool IsVoter(ServerId id) => servers.Any(server => server.Id == id && server.Suffrage == RaftSuffrage.Voter);

    private bool IsReplica(ServerId id) => state?.Find(id) is { } known && ServerTraits.IsReadReplica(known.Server);
}

/// <summary>What a change of the configuration stores for <see cref="UpgradeVoters"/>.</summary>
/// <param name="Start">The record; 0 voters means that no record is stored.</param>
/// <param name="Retired">The retired voters, latest last.</param>
internal readonly record struct UpgradeRecord(UpgradeStart Start, IReadOnlyList<ServerId> Retired);
