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
    public Planner Plan { get; init; } = MembershipRecovery.Plan;

    private WallTime Date => recoveries.Date;

    /// <inheritdoc cref="MembershipRecovery.Plan"/>
    public delegate MembershipRecovery? Planner(
        Storage.LogReading reading, IReadOnlyList<ServerAddress> addresses, WallTime now, Prng prng, out string problem);

    /// <summary>
    /// Recovers from a subset of the given servers, preferring the first ones. Returns false if there is nothing to recover.
    /// Throws <see cref="ViolationException"/> if an invariant is violated.
    /// </summary>
    public bool TryRun(IEnumerable<int> servers)
    {
        try
        {
            recoveries.BeginRecovery();
            List<OfflineDataDirectory> survivors = ChooseSurvivors(servers);
            if (survivors.Count == 0 || !TryRecover(survivors, out ServerAddress address))
            {
                return false;
            }

            new RecoveredCluster(world, recoveries, survivors, address, _random).Run(ChooseOldDisk(survivors));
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

    private static bool IsMajority(Configuration configuration, List<OfflineDataDirectory> copies) =>
        configuration.Servers.ToArray()
            .Count(member => member.Suffrage == Suffrage.Voter && copies.Exists(copy => copy.Matches(member)))
            >= ReferenceRules.Majority(configuration.VoterCount);

    private static string Describe(IEnumerable<ConfiguredServer> members) =>
        string.Join(", ", members.Select(static member => $"{member.Id} at {member.Address} as {member.Suffrage}"));

    // Returns the data directories that the operator keeps, the most up-to-date log first. Servers that could elect a leader
    // need no recovery. The tool cannot know about a state that is ahead of that log, or about another server's new address, so
    // such servers are excluded.
    private List<OfflineDataDirectory> ChooseSurvivors(IEnumerable<int> servers)
    {
        List<OfflineDataDirectory> copies =
        [
            .. servers.Select(world.At)
                .Where(server => world.IsPresent(server.Number) && server.PendingLoss == PendingDiskLoss.None)
                .Select(server => new OfflineDataDirectory(server, world.Commits, _random)).Where(CheckUsable),
        ];
        while (copies.Count > 1 && copies.Exists(copy => IsMajority(copy.Configuration, copies)))
        {
            copies.RemoveAt(copies.Count - 1);
        }

        if (copies.MaxBy(static copy => (copy.Last.Term, copy.Last.Index)) is not { } freshest)
        {
            return [];
        }

        return [freshest, .. copies.Where(copy => copy != freshest && freshest.Covers(copy) && HasKnownAddress(copy))];

        bool HasKnownAddress(OfflineDataDirectory copy) =>
            freshest.Configuration.TryFind(copy.Reading.Id, out ConfiguredServer member)
            && copy.Matches(member) && member.Address == copy.Server.Options.Address;
    }

    // Returns the data directory with which a lost server returns, if any. One that has committed dropped entries is preferred.
    // A sole voter is excluded, because it would continue as a cluster of its own.
    private OfflineDataDirectory? ChooseOldDisk(List<OfflineDataDirectory> survivors)
    {
        if (!draw.PerMille(ReturnKey.HasOldDisk, 600))
        {
            return null;
        }

        Prng random = draw.At(ReturnKey.Copies).Stream();
        List<OfflineDataDirectory> lost =
        [
            .. world.Servers.Except(survivors.Select(static survivor => survivor.Server))
                .Where(server => world.IsPresent(server.Number) && server.PendingLoss == PendingDiskLoss.None)
                .Select(server => new OfflineDataDirectory(server, world.Commits, random)).Where(CheckUsable)
                .Where(copy => copy.Reading.State.Cluster == survivors[0].Reading.State.Cluster)
                .Where(static copy => copy.Entries.Count > 0 && !IsMajority(copy.Configuration, [copy])),
        ];
        return lost.Find(copy => !survivors[0].Covers(copy)) ?? lost.ElementAtOrDefault(draw.Below(ReturnKey.Server, lost.Count));
    }

    // Also checks the output of `raftsim storage inspect`, on which the operator bases the choice.
    private bool CheckUsable(OfflineDataDirectory copy)
    {
        if (copy.Reading.Damage is { } corruption)
        {
            // Bit rot may have hit a file that the server has not read since.
            Require(world.Faults[FaultKind.BitRot] > 0, copy, $"the tool finds corruption: {corruption}");
            return false;
        }

        LogContents contents = LogContents.Of(copy.Reading);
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

    private bool TryRecover(List<OfflineDataDirectory> survivors, out ServerAddress address)
    {
        OfflineDataDirectory copy = survivors[0];
        world.Log($"an operator tries a recovery on a copy of the directory of s{copy.Server.Number}");
        ConfiguredServer[] before = copy.Configuration.Servers.ToArray();
        ServerAddress[] others = [.. survivors.Skip(1).Select(static other => other.Server.Options.Address)];
        address = copy.Server.Options.Address;
        if (!Array.Exists(before, copy.Matches))
        {
            RequireRejection(copy, [address, .. others], "its server is not a member");
            return false;
        }

        ServerAddress knownAddress = Array.Find(before, copy.Matches).Address;
        RequireRejection(copy, [knownAddress, _unknownAddress], "an address is unknown");
        RequireRejection(
            copy, [.. before.Where(member => !copy.Matches(member)).Select(member => member.Address)], "its server is left out");
        bool moves = address != knownAddress || _random.Chance(1, 4);
        ServerAddress newAddress = moves ? _unknownAddress : knownAddress;
        address = newAddress;
        ConfiguredServer[] after =
        [
            .. before.Where(member => survivors.Exists(survivor => survivor.Matches(member)))
                .Select(member =>
                    member with { Suffrage = Suffrage.Voter, Address = copy.Matches(member) ? newAddress : member.Address }),
        ];
        ServerAddress[] addresses = [.. others, newAddress];
        bool isNeeded = !before.SequenceEqual(after);
        if (isNeeded)
        {
            Write(survivors, addresses, after);
        }

        RequireRejection(copy, addresses, "these are the voters already");
        return isNeeded;
    }

    // In half of all attempts the power may fail midway, and the operator retries the command.
    private void Write(List<OfflineDataDirectory> survivors, ServerAddress[] addresses, ConfiguredServer[] after)
    {
        OfflineDataDirectory copy = survivors[0];
        List<LogEntry> original = copy.Entries;
        Term stored = copy.Reading.State.HardState.Term;
        while (copy.Entries.Count == original.Count)
        {
            MembershipRecovery? plan = Plan(copy.Reading, addresses, Date, _random, out string problem);
            Require(plan is not null, copy, $"a recovery with {string.Join(", ", addresses)} is refused: {problem}");
            Require(plan!.IsMajority == IsMajority(copy.Configuration, survivors), copy, "the plan's majority flag is wrong");
            int operations = 1 + (int)_random.Below(8 + (3 * (ulong)copy.Disk.Files.Count));
            bool isDone = copy.Append(plan.Batch, _random.Chance(1, 2) ? operations : int.MaxValue);
            Require(copy.Reading.Damage is null, copy, $"the recovery has left corruption: {copy.Reading.Damage}");
            Require(!isDone || copy.Entries.Count > original.Count, copy, "a recovery that was reported as done is missing");
            int added = copy.Entries.Count - original.Count;
            Require(added is 0 or 2 && original.Zip(copy.Entries).All(static pair => ReplicaLog.IsSame(pair.First, pair.Second)),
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
        Plan(copy.Reading, addresses, Date, _random, out string problem) is null && problem.Length > 0,
        copy,
        $"a recovery with {string.Join(", ", addresses)} is accepted although {reason}");

    // Draw keys for the return of a lost server.
    private static class ReturnKey
    {
        public const ushort HasOldDisk = 1;
        public const ushort Copies = 2;
        public const ushort Server = 3;
    }
}
