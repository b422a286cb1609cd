using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Recovery;

/// <summary>
/// Runs and checks the recovery that an operator would perform if a majority were lost now. Recovery deliberately violates
/// Raft's rules, so it works on copies of the data directories, which then run in a forked world. The original world continues
/// unaffected.
/// </summary>
internal sealed class RecoveryRun(SimWorld world, Draw draw)
{
    /// <summary>The checker name under which violations are reported.</summary>
    public const string Name = "recovery";

    private const ulong Million = 1_000_000;

    private static readonly ServerAddress _unknown = new("recovered:4647");

    private readonly Prng _random = draw.Stream();

    /// <summary>Plans a recovery. Tests replace it.</summary>
    public Planner Plan { get; init; } = MembershipRecovery.Plan;

    /// <inheritdoc cref="MembershipRecovery.Plan"/>
    public delegate MembershipRecovery? Planner(
        Storage.LogReading reading, IReadOnlyList<ServerAddress> listed, Prng prng, out string problem);

    /// <summary>
    /// Recovers from a subset of the given servers, preferring the first ones. Returns false if there is nothing to recover.
    /// Throws <see cref="ViolationException"/> if an invariant is violated.
    /// </summary>
    public bool TryRun(IEnumerable<int> servers)
    {
        try
        {
            List<StoppedFolder> survivors = Choose(servers);
            if (survivors.Count == 0 || !TryRecover(survivors, out ServerAddress address))
            {
                return false;
            }

            new RecoveredCluster(world, survivors, address, _random).Run();
            return true;
        }
        catch (Exception exception) when (exception is not (ViolationException or OperationCanceledException))
        {
            throw new ViolationException(Name, $"the recovery threw {exception}");
        }
    }

    private static void Require(bool isSo, StoppedFolder folder, string otherwise)
    {
        if (!isSo)
        {
            throw new ViolationException(
                Name, $"in a copy of the log of server {folder.Server.Number}, which ends at {folder.Last.Index}, {otherwise}");
        }
    }

    private static bool IsMajority(Configuration configuration, List<StoppedFolder> folders) =>
        configuration.Servers.ToArray().Count(one => one.Suffrage == Suffrage.Voter && folders.Exists(folder => folder.Is(one)))
            >= Rulebook.Majority(configuration.VoterCount);

    private static string Describe(IEnumerable<ConfiguredServer> members) =>
        string.Join(", ", members.Select(static member => $"{member.Id} at {member.Address} as {member.Suffrage}"));

    // Returns the data directories that the operator keeps, the most up-to-date log first. Servers that could elect a leader
    // need no recovery. The tool cannot know about a state that is ahead of that log, or about another server's new address, so
    // such servers are excluded.
    private List<StoppedFolder> Choose(IEnumerable<int> servers)
    {
        CommitHistory history = world.Checkers.Find<CommitHistory>()!;
        List<StoppedFolder> folders =
        [
            .. servers.Select(world.At).Where(server => world.IsHere(server.Number) && server.Doom == PendingDiskLoss.None)
                .Select(server => new StoppedFolder(server, history, _random)).Where(IsUsable),
        ];
        while (folders.Count > 1 && folders.Exists(folder => IsMajority(folder.Configuration, folders)))
        {
            folders.RemoveAt(folders.Count - 1);
        }

        if (folders.MaxBy(static folder => (folder.Last.Term, folder.Last.Index)) is not { } longest)
        {
            return [];
        }

        return [longest, .. folders.Where(folder => folder != longest && longest.Covers(folder) && IsInPlace(folder))];

        bool IsInPlace(StoppedFolder folder) => longest.Configuration.TryFind(folder.Reading.Id, out ConfiguredServer member)
            && folder.Is(member) && member.Address == folder.Server.Options.Address;
    }

    // Also checks the output of `raftsim storage inspect`, on which the operator bases the choice.
    private bool IsUsable(StoppedFolder folder)
    {
        if (folder.Reading.Damage is { } damage)
        {
            // Bit rot may have hit a file that the server has not read since.
            Require(world.Faults[FaultKind.BitRot] > 0, folder, $"the tool finds corruption: {damage}");
            return false;
        }

        LogContents contents = LogContents.Of(folder.Reading);
        Require(contents.Problem is null, folder, $"the tool refuses an entry: {contents.Problem}");
        Require(contents.Last == folder.Last, folder, $"the tool shows {contents.Last} as the last entry");
        Require(contents.ConfigurationIndex == folder.ConfigurationIndex
            && contents.Configuration.Servers.SequenceEqual(folder.Configuration.Servers), folder,
            $"the tool shows the configuration of index {contents.ConfigurationIndex}, which is not the latest");
        (int, int, int) counts = (Count(EntryKind.Noop), Count(EntryKind.Command), Count(EntryKind.Configuration));
        Require((contents.Noops, contents.Commands, contents.Configurations) == counts, folder,
            $"the tool does not count {counts} no-ops, commands and configurations");
        return folder.Reading.Segments.Count > 0 && folder.Covers(folder);

        int Count(EntryKind kind) => folder.IsReplaced ? 0 : folder.Reading.State.Entries.Count(entry => entry.Kind == kind);
    }

    private bool TryRecover(List<StoppedFolder> survivors, out ServerAddress address)
    {
        StoppedFolder folder = survivors[0];
        world.Say($"an operator tries a recovery on a copy of the folder of s{folder.Server.Number}");
        ConfiguredServer[] before = folder.Configuration.Servers.ToArray();
        ServerAddress[] others = [.. survivors.Skip(1).Select(static other => other.Server.Options.Address)];
        address = folder.Server.Options.Address;
        if (!Array.Exists(before, folder.Is))
        {
            RequireRefusal(folder, [address, .. others], "its server is not a member");
            return false;
        }

        ServerAddress known = Array.Find(before, folder.Is).Address;
        RequireRefusal(folder, [known, _unknown], "an address is unknown");
        RequireRefusal(folder, [.. before.Where(one => !folder.Is(one)).Select(one => one.Address)], "its server is left out");
        ServerAddress own = address = address != known || _random.Chance(1, 4) ? _unknown : known;
        ConfiguredServer[] after =
        [
            .. before.Where(member => survivors.Exists(survivor => survivor.Is(member)))
                .Select(member => member with { Suffrage = Suffrage.Voter, Address = folder.Is(member) ? own : member.Address }),
        ];
        ServerAddress[] listed = [.. others, own];
        bool isNeeded = !before.SequenceEqual(after);
        if (isNeeded)
        {
            Write(survivors, listed, after);
        }

        RequireRefusal(folder, listed, "these are the voters already");
        return isNeeded;
    }

    // In half of all attempts the power may fail midway, and the operator retries the command.
    private void Write(List<StoppedFolder> survivors, ServerAddress[] listed, ConfiguredServer[] after)
    {
        StoppedFolder folder = survivors[0];
        List<LogEntry> kept = folder.Entries;
        Term stored = folder.Reading.State.HardState.Term;
        while (folder.Entries.Count == kept.Count)
        {
            MembershipRecovery? plan = Plan(folder.Reading, listed, _random, out string problem);
            Require(plan is not null, folder, $"a recovery with {string.Join(", ", listed)} is refused: {problem}");
            Require(plan!.IsMajority == IsMajority(folder.Configuration, survivors), folder, "the plan's majority flag is wrong");
            int operations = 1 + (int)_random.Below(8 + (3 * (ulong)folder.Disk.Files.Count));
            bool isDone = folder.Append(plan.Batch, _random.Chance(1, 2) ? operations : int.MaxValue);
            Require(folder.Reading.Damage is null, folder, $"the recovery has left corruption: {folder.Reading.Damage}");
            Require(!isDone || folder.Entries.Count > kept.Count, folder, "a recovery that was reported as done is missing");
            Require(folder.Entries.Count - kept.Count is 0 or 1
                && kept.Zip(folder.Entries).All(static pair => ReplicaLog.IsSame(pair.First, pair.Second)),
                folder, $"the recovery has not kept the log of {kept.Count} entries as it was");
        }

        Require(folder.Configuration.Servers.SequenceEqual(after), folder,
            $"the recovery has written {Describe(folder.Configuration.Servers.ToArray())}, not {Describe(after)}");
        HardState hard = folder.Reading.State.HardState;
        Require(hard == new HardState(folder.Last.Term, folder.Reading.Id) && hard.Term.Value >= stored.Value + Million, folder,
            $"the recovery has gone from term {stored} to {hard}, with an entry of term {folder.Last.Term}");
    }

    private void RequireRefusal(StoppedFolder folder, ServerAddress[] listed, string reason) => Require(
        Plan(folder.Reading, listed, _random, out string problem) is null && problem.Length > 0,
        folder,
        $"a recovery with {string.Join(", ", listed)} is accepted although {reason}");
}
