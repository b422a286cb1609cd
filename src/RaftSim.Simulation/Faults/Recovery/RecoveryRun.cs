using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Recovery;

/// <summary>
/// Runs and checks the recovery that an operator would perform if a majority were lost now. Recovery deliberately violates
/// Raft's rules, so it works on copies of the data directories, which then run in a forked world. The original world continues
/// unaffected.
/// </summary>
internal sealed class RecoveryRun(World world, RecoveredIndexes recoveries, Draw draw)
{
    /// <summary>The checker name under which violations are reported.</summary>
    public const string Name = "recovery";

    private const ulong RecoveryTermGapMin = 1_000_000;

    private static readonly ServerAddress _unknownAddress = new("recovered:4647");

    private readonly Prng _random = draw.Stream();

    /// <summary>Plans a recovery. Tests replace it.</summary>
    public Planner Plan { get; init; } =
        static (log, addresses, now, prng, out problem) => log.Plan(addresses, now, prng, out problem);

    private WallTime Date => recoveries.Date;

    /// <inheritdoc cref="IOfflineLog.Plan"/>
    public delegate PlannedRecovery? Planner(
        IOfflineLog log, IReadOnlyList<ServerAddress> addresses, WallTime now, Prng prng, out string problem);

    /// <summary>
    /// Recovers the one of the given servers that has the longest log. Returns false if there is nothing to recover.
    /// Throws <see cref="ViolationException"/> if an invariant is violated.
    /// </summary>
    public bool TryRun(IEnumerable<int> servers)
    {
        try
        {
            recoveries.BeginRecovery();
            OfflineDataDirectory? survivor =
                UsableCopies(servers.Select(world.At), _random).MaxBy(static copy => (copy.Last.Term, copy.Last.Index));
            if (survivor is null || !TryRecover(survivor, out ServerAddress address))
            {
                return false;
            }

            new RecoveredCluster(world, recoveries, survivor, address, _random).Run(ChooseOldDisk(survivor));

            // The built-in engine does not reveal the term of a recovery to the servers that have missed it.
            if (!world.Options.Engine.IsBuiltIn && address == survivor.Server.Options.Address
                && draw.PerMille(ReturnKey.HasMajority, 500) && LostCopies(survivor) is { Count: > 1 } lost)
            {
                new ReturningMajority(world, survivor, _random).Run(lost);
            }

            return true;
        }
        catch (Exception exception)
            when (exception is not (ViolationException or OperationCanceledException or OutOfMemoryException))
        {
            throw new ViolationException(Name, $"the recovery threw {exception}");
        }
    }

    private static void Require(bool condition, OfflineDataDirectory copy, string message)
    {
        if (!condition)
        {
            throw new ViolationException(
                Name, $"in a copy of the log of server {copy.Server.Number}, which ends at {copy.Last.Index}, {message}");
        }
    }

    private static bool IsSoleVoter(OfflineDataDirectory copy) =>
        copy.Configuration.Servers.ToArray().Where(static member => member.Suffrage == Suffrage.Voter).ToArray() is [var voter]
        && copy.Matches(voter);

    // The members differ from the voters by one server at most.
    private static bool MayLeadAlone(OfflineDataDirectory copy) =>
        IsSoleVoter(copy) || (copy.Log.IsChangingMembers && copy.Configuration.VoterCount == 2);

    private static string Describe(IEnumerable<ConfiguredServer> members) =>
        string.Join(", ", members.Select(static member => $"{member.Id} at {member.Address} as {member.Suffrage}"));

    private IEnumerable<OfflineDataDirectory> UsableCopies(IEnumerable<SimServer> servers, Prng random) => servers
        .Where(server => world.IsPresent(server.Number) && server.PendingLoss == PendingDiskLoss.None)
        .Select(server => new OfflineDataDirectory(server, world.Options.Engine, world.Commits, random)).Where(CheckUsable);

    // Returns the data directory with which a lost server returns, if any. One that has committed dropped entries is preferred.
    private OfflineDataDirectory? ChooseOldDisk(OfflineDataDirectory survivor)
    {
        if (!draw.PerMille(ReturnKey.HasOldDisk, 600))
        {
            return null;
        }

        List<OfflineDataDirectory> lost = LostCopies(survivor);
        return lost.Find(copy => !survivor.Covers(copy)) ?? lost.ElementAtOrDefault(draw.Below(ReturnKey.Server, lost.Count));
    }

    // A server that may lead alone is excluded, because it would continue as a cluster of its own.
    private List<OfflineDataDirectory> LostCopies(OfflineDataDirectory survivor) =>
    [
        .. UsableCopies(world.Servers.Where(server => server != survivor.Server), draw.At(ReturnKey.Copies).Stream())
            .Where(copy => copy.Reading.State.Cluster == survivor.Reading.State.Cluster)
            .Where(static copy => copy.Entries.Count > 0 && !MayLeadAlone(copy)),
    ];

    // Also checks the output of `raftsim storage inspect`, on which the operator bases the choice.
    private bool CheckUsable(OfflineDataDirectory copy)
    {
        if (copy.Reading.Damage is { } corruption)
        {
            // Bit rot may have hit a file that the server has not read since.
            Require(world.Faults[FaultKind.BitRot] > 0, copy, $"the tool finds corruption: {corruption}");
            return false;
        }

        LogContents contents = copy.Log.Contents;
        Require(contents.Problem is null, copy, $"the tool refuses an entry: {contents.Problem}");
        Require(contents.Last == copy.Last, copy, $"the tool shows {contents.Last} as the last entry");
        Require(contents.ConfigurationIndex == copy.ConfigurationIndex
            && contents.Configuration.Servers.SequenceEqual(copy.Configuration.Servers), copy,
            $"the tool shows the configuration of index {contents.ConfigurationIndex}, which is not the latest");
        (int, int, int) counts = (Count(EntryKind.Noop), Count(EntryKind.Command), Count(EntryKind.Configuration));
        Require((contents.Noops, contents.Commands, contents.Configurations) == counts, copy,
            $"the tool does not count {counts} no-ops, commands and configurations");
        return copy.Reading.Segments.Count > 0 && copy.Covers(copy);

        int Count(EntryKind kind) => copy.IsLogSuperseded ? 0 : copy.Reading.State.Entries.Count(entry => entry.Kind == kind);
    }

    private bool TryRecover(OfflineDataDirectory copy, out ServerAddress address)
    {
        world.Log($"an operator tries a recovery on a copy of the directory of s{copy.Server.Number}");
        ConfiguredServer[] before = copy.Configuration.Servers.ToArray();
        address = copy.Server.Options.Address;
        if (!Array.Exists(before, copy.Matches))
        {
            RequireRejection(copy, [address], "its server is not a member");
            return false;
        }

        ConfiguredServer self = Array.Find(before, copy.Matches);
        RequireRejection(copy, [self.Address, _unknownAddress], "it keeps a further server");
        foreach (ConfiguredServer other in before.Where(member => member.Address != self.Address))
        {
            RequireRejection(copy, [self.Address, other.Address], "it keeps a further server");
            RequireRejection(copy, [other.Address], "its server is left out");
        }

        bool moves = address != self.Address || _random.Chance(1, 4);
        address = moves ? _unknownAddress : self.Address;
        ConfiguredServer[] after = [self with { Suffrage = Suffrage.Voter, Address = address }];
        bool isNeeded = !before.SequenceEqual(after) || copy.Log.IsChangingMembers;
        if (isNeeded)
        {
            Write(copy, address, after);
        }

        RequireRejection(copy, [address], "it is the only server already");
        return isNeeded;
    }

    // In half of all attempts the power may fail midway, and the operator retries the command.
    private void Write(OfflineDataDirectory copy, ServerAddress address, ConfiguredServer[] after)
    {
        List<LogEntry> original = copy.Entries;
        Term stored = copy.Reading.State.HardState.Term;
        while (copy.Entries.Count == original.Count)
        {
            PlannedRecovery? plan = Plan(copy.Log, [address], Date, _random, out string problem);
            Require(plan is not null, copy, $"a recovery with {address} is refused: {problem}");
            Require(
                plan!.IsMajority == IsSoleVoter(copy) || copy.Log.IsChangingMembers, copy, "the plan's majority flag is wrong");
            int operations = 1 + (int)_random.Below(8 + (3 * (ulong)copy.Disk.Files.Count));
            bool isDone = copy.Append(plan.Batch, _random.Chance(1, 2) ? operations : int.MaxValue);
            Require(copy.Reading.Damage is null, copy, $"the recovery has left corruption: {copy.Reading.Damage}");
            Require(!isDone || copy.Entries.Count > original.Count, copy, "a recovery that was reported as done is missing");
            int added = copy.Entries.Count - original.Count;
            Require((added == 0 || added == 2 + plan.Noops)
                && original.Zip(copy.Entries).All(static pair => ReplicaLog.IsSame(pair.First, pair.Second)),
                copy, $"the recovery has not kept the log of {original.Count} entries as it was");
        }

        Require(copy.Configuration.Servers.SequenceEqual(after), copy,
            $"the recovery has written {Describe(copy.Configuration.Servers.ToArray())}, not {Describe(after)}");
        HardState hard = copy.Reading.State.HardState;
        Require(hard == new HardState(copy.Last.Term, copy.Reading.Id)
            && hard.Term.Value >= stored.Value + RecoveryTermGapMin, copy,
            $"the recovery has gone from term {stored} to {hard}, with an entry of term {copy.Last.Term}");
    }

    private void RequireRejection(OfflineDataDirectory copy, ServerAddress[] addresses, string reason) => Require(
        Plan(copy.Log, addresses, Date, _random, out string problem) is null && problem.Length > 0,
        copy,
        $"a recovery with {string.Join(", ", addresses)} is accepted although {reason}");

    // Draw keys for the return of a lost server.
    private static class ReturnKey
    {
        public const ushort HasOldDisk = 1;
        public const ushort Copies = 2;
        public const ushort Server = 3;
        public const ushort HasMajority = 4;
    }
}
