using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that a user-supplied state machine is deterministic: each result must depend only on the preceding commands. So all
/// servers return the same result, even after restarts and snapshot restores, and so does a fault-free reference replica that
/// applies the same commands. The check needs user-supplied commands, because the state machine might not understand others.
/// </summary>
internal sealed class ResultDeterminism(SimWorld world)
{
    private const int QueriesMax = 64;
    private const int ExtraCommands = 32;

    // The first seeds from which the final check generates its queries and its extra commands.
    private const ulong FirstQuerySeed = 1UL << 32;
    private const ulong FirstCommandSeed = 1UL << 33;

    private const string SnapshotCauses = "the snapshot lacks a part of the state, such as a field; or the result depends on the "
        + "order of a Dictionary or HashSet, which a restore changes";

    private const string ExternalCauses = "the result depends on a clock, random numbers or earlier queries";

    private readonly List<AppliedResult> _log = [];
    private readonly List<LogIndex> _indexes = [];
    private MachineReplica? _replica;

    // A replica for the earlier indexes (checkpoints) at which servers open their on-disk states.
    private MachineReplica? _checkpointReplica;

    public const string Name = "same-answers";

    /// <summary>Whether any results were compared.</summary>
    public bool HasChecked { get; private set; }

    /// <summary>The last entry that any state machine has applied.</summary>
    public LogIndex Last => _indexes.Count > 0 ? _indexes[^1] : LogIndex.Zero;

    /// <summary>How many restores by an operator were applied up to <see cref="Last"/>.</summary>
    public int Restores { get; private set; }

    /// <summary>Handles an entry that a server has applied.</summary>
    public void HandleApplied(in AppliedResult applied)
    {
        LogIndex index = applied.Entry.Index;
        if (index > Last)
        {
            _log.Add(applied);
            _indexes.Add(index);
            Restores += applied.Entry.Restore is { Verb: RestoreVerb.Commit } ? 1 : 0;
            return;
        }

        int at = _indexes.BinarySearch(index);
        if (world.Commands.HasCustomCommands && at >= 0 && applied.IsCommand)
        {
            AppliedResult first = _log[at];
            HasChecked = true;
            if (!Same(first.Result, applied.Result))
            {
                throw Mismatch(
                    $"{Describe(applied)}, but server {first.Server} with {ByteFormatter.Of(first.Result.Span)}",
                    applied.RestoredFrom > LogIndex.Zero ? applied : first, applied.IsUpgraded != first.IsUpgraded);
            }
        }
    }

    /// <summary>Handles a server's query result. It had applied everything up to <paramref name="appliedIndex"/>.</summary>
    public void HandleQueried(
        int server, LogIndex restored, LogIndex appliedIndex, ReadOnlyMemory<byte> query, QueryResult actual)
    {
        // The replica is ahead of a server that lags, so it cannot predict that server's result.
        if (appliedIndex >= Last && IsComparable(server))
        {
            _replica ??= new MachineReplica(world);
            CatchUp(_replica);
            Compare(server, restored, query, actual, _replica.Query(query));
        }
    }

    /// <summary>Requires that the on-disk state that a server has just opened matches its checkpoint.</summary>
    public void HandleOpened(int server, SimApplyStage stage)
    {
        if (!IsComparable(server) || _log.Count == 0)
        {
            return;
        }

        if (_checkpointReplica?.LastEntry.Index > stage.LastApplied)
        {
            world.StateDirectories.Scratch.Close(_checkpointReplica.Machine);
            _checkpointReplica = null;
        }

        _checkpointReplica ??= new MachineReplica(world);
        CatchUp(_checkpointReplica, stage.LastApplied);
        for (ulong i = 0; i < QueriesMax && world.Commands.MakeQuery(FirstQuerySeed + i) is { } query; i++)
        {
            (QueryResult actual, QueryResult expected) = (stage.QueryNow(query), _checkpointReplica.Query(query));
            if (!Same(actual, expected))
            {
                throw StateMismatch(
                    $"the query {ByteFormatter.Of(query)} returns {Format(actual)} instead of {Format(expected)}");
            }
        }

        if (stage.Machine.GetStateChecksum() != _checkpointReplica.Machine.GetStateChecksum())
        {
            throw StateMismatch("its checksum differs from that of a replica");
        }

        ViolationException StateMismatch(string message) => new(StatesOnDisk.Name, $"server {server} has opened "
            + $"{StatesOnDisk.Describe(stage.LastApplied)}, but {message}; "
            + "changes and checkpoint must be stored in one transaction");
    }

    /// <summary>
    /// Runs the final check, after the faults. Compares the query results of a new replica with those of every server that has
    /// applied everything. Then requires that snapshots of the replica contain the whole state, and nothing that came later.
    /// </summary>
    public void RunFinalCheck()
    {
        if (!world.Commands.HasCustomCommands || _log.Count == 0)
        {
            return;
        }

        // This replica has never been queried before. If earlier queries have changed the others, their results differ.
        MachineReplica replica = new(world);
        CatchUp(replica);
        QuerySample[] samples = SampleQueries(replica);
        foreach (SimServer server in world.Servers)
        {
            if (server.Apply is { } stage && stage.LastApplied >= Last)
            {
                foreach (QuerySample sample in samples)
                {
                    Compare(server.Number, stage.RestoredIndex, sample.Query, stage.QueryNow(sample.Query), sample.Expected);
                }
            }
        }

        RequireSnapshot(replica, samples, readsLate: false);
        RequireSnapshot(replica, SampleQueries(replica), readsLate: true);
    }

    // An older version may know fewer queries.
    private bool IsComparable(int server) =>
        world.Commands.HasCustomCommands && (world.Options.UpgradedStateMachine is null || world.At(server).Code.RunsNew);

    private QuerySample[] SampleQueries(MachineReplica replica)
    {
        List<QuerySample> samples = [];
        for (ulong i = 0; i < QueriesMax && world.Commands.MakeQuery(FirstQuerySeed + i) is { } query; i++)
        {
            samples.Add(new QuerySample(query, replica.Query(query)));
        }

        if (samples.Count > 0 && samples.TrueForAll(sample => sample.Expected.Result is null))
        {
            throw new ViolationException("workload",
                $"none of {samples.Count} queries succeeds; {ByteFormatter.Of(samples[0].Query)}: {samples[0].Expected.Error}");
        }

        return [.. samples];
    }

    // Restores a clone from a snapshot and compares its results. If readsLate is true, more commands are applied between
    // capturing the state and reading it.
    private void RequireSnapshot(MachineReplica replica, QuerySample[] samples, bool readsLate)
    {
        ulong from = readsLate ? FirstCommandSeed + ExtraCommands : FirstCommandSeed;
        LogIndex index = replica.LastEntry.Index;
        MachineReplica clone = new(world);
        ReadOnlyMemory<byte>[] expected = [];
        Action applyMore = () => expected = ApplyExtra(replica, from);
        string problem = replica.CopyTo(clone, readsLate ? applyMore : () => { });

        // SimpleStateMachine saves its whole state at the capture, so reading that late cannot change it.
        bool mayBeLate = readsLate && replica.Machine is not SimpleStateMachine;
        if (problem.Length > 0)
        {
            throw new ViolationException(Name, $"a snapshot of index {index} failed"
                + $"{(readsLate ? " when later commands were applied before it was read" : "")}: {problem}");
        }

        if (!clone.IsRestored)
        {
            return;
        }

        HasChecked = true;
        if (!readsLate)
        {
            applyMore();
        }

        string restored = $"a state machine that is restored from a snapshot of index {index} responds to";
        string cause = $". Possible causes: {SnapshotCauses}"
            + (mayBeLate ? "; or the source that Capture returns sees the commands that are applied before it is read" : "");
        foreach (QuerySample sample in samples)
        {
            QueryResult actual = clone.Query(sample.Query);
            if (!Same(actual, sample.Expected))
            {
                throw new ViolationException(
                    Name, $"{restored} the query {ByteFormatter.Of(sample.Query)} with {Format(actual)}, but "
                    + $"the original state machine returned {Format(sample.Expected)}{cause}");
            }
        }

        ReadOnlyMemory<byte>[] results = ApplyExtra(clone, from);
        for (int i = 0; i < results.Length; i++)
        {
            if (!Same(expected[i], results[i]))
            {
                string command = ByteFormatter.Of(world.Commands.MakeCommand(from + (ulong)i));
                throw new ViolationException(
                    Name, $"{restored} the command {command} with {ByteFormatter.Of(results[i].Span)}, but "
                    + $"the original state machine returned {ByteFormatter.Of(expected[i].Span)}{cause}");
            }
        }
    }

    // Applies commands that no server gets.
    private ReadOnlyMemory<byte>[] ApplyExtra(MachineReplica replica, ulong from)
    {
        ReadOnlyMemory<byte>[] results = new ReadOnlyMemory<byte>[ExtraCommands];
        for (int i = 0; i < results.Length; i++)
        {
            AppliedEntry last = replica.LastEntry;
            results[i] = replica.Apply(
                new(last.Index.Next, last.Term, last.Time, default, world.Commands.MakeCommand(from + (ulong)i)));
        }

        return results;
    }

    private void CatchUp(MachineReplica replica, LogIndex? through = null)
    {
        for (; replica.AppliedCount < _log.Count && !(_indexes[replica.AppliedCount] > through); replica.AppliedCount++)
        {
            AppliedResult applied = _log[replica.AppliedCount];
            ReadOnlyMemory<byte> result = replica.Apply(applied.Entry);
            if (applied.IsCommand && !Same(applied.Result, result))
            {
                throw Mismatch(
                    $"{Describe(applied)}, but a replica that applied the same commands with {ByteFormatter.Of(result.Span)}",
                    applied, !applied.IsUpgraded && world.Options.UpgradedStateMachine is not null);
            }
        }
    }

    private void Compare(int server, LogIndex restored, ReadOnlyMemory<byte> query, QueryResult actual, QueryResult expected)
    {
        HasChecked = true;
        if (!Same(actual, expected))
        {
            throw Mismatch(
                $"server {server} replied to the query {ByteFormatter.Of(query.Span)} after index {Last} with "
                    + $"{Format(actual)}, but a "
                    + $"replica that has applied the same commands returns {Format(expected)}",
                new(default, default, IsCommand: false, server, restored, IsUpgraded: true), areOtherVersions: false);
        }
    }

    // Only the mismatch is certain, so the message lists possible causes, the most likely first.
    private ViolationException Mismatch(string message, in AppliedResult by, bool areOtherVersions) => new(Name, by switch
    {
        _ when areOtherVersions => $"{message}. One result is from {VersionOf(world.Options.StateMachine())}, and one from "
            + $"{VersionOf(world.Versions.Validator)}. Possible causes: the versions return different command results, such "
            + $"as with a new field; or {ExternalCauses}",
        { RestoredFrom.Value: > 0 } => $"{message}; server {by.Server} had restored a snapshot of index {by.RestoredFrom}. "
            + $"Possible causes: {SnapshotCauses}; or {ExternalCauses}",
        _ => $"{message}; no snapshot was restored. Possible causes: {ExternalCauses}",
    });

    private static string VersionOf(IStateMachine machine) => $"{machine.GetType().Name} with CodeVersion {machine.CodeVersion}";

    private static string Describe(in AppliedResult applied) =>
        $"server {applied.Server} replied to command {ByteFormatter.Of(applied.Entry.Payload.Span)} at index "
            + $"{applied.Entry.Index} "
            + $"with {ByteFormatter.Of(applied.Result.Span)}";

    /// <summary>Formats a query result.</summary>
    public static string Format(QueryResult actual) =>
        actual.Result is { } result ? ByteFormatter.Of(result.Span) : $"an error ({actual.Error})";

    /// <summary>Whether two query results have the same value or the same error.</summary>
    public static bool Same(QueryResult one, QueryResult other) =>
        one.Result is { } result && other.Result is { } expected
            ? Same(result, expected)
            : one.Result is null && other.Result is null && string.Equals(one.Error, other.Error, StringComparison.Ordinal);

    private static bool Same(ReadOnlyMemory<byte> one, ReadOnlyMemory<byte> other) => one.Span.SequenceEqual(other.Span);

    private readonly record struct QuerySample(byte[] Query, QueryResult Expected);

    /// <summary>An entry that a server's state machine has applied.</summary>
    /// <param name="Entry">The entry.</param>
    /// <param name="Result">The result.</param>
    /// <param name="IsCommand">Whether the entry was a command for the state machine itself.</param>
    /// <param name="Server">The server.</param>
    /// <param name="RestoredFrom">
    /// The last entry in the snapshot from which the server was restored; 0 if there was none.
    /// </param>
    /// <param name="IsUpgraded">Whether the server ran <see cref="SimOptions.UpgradedStateMachine"/>.</param>
    public readonly record struct AppliedResult(
        AppliedEntry Entry, ReadOnlyMemory<byte> Result, bool IsCommand, int Server, LogIndex RestoredFrom, bool IsUpgraded);
}
