using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that a user-supplied state machine is deterministic: each result must depend only on the preceding commands. So all
/// servers return the same result, even after restarts and snapshot restores, and so does a fault-free reference replica that
/// applies the same commands. The check needs user-supplied commands, because the state machine might not understand others.
/// </summary>
internal sealed class SameAnswers(SimWorld world)
{
    private const int QuestionsMax = 64;
    private const int LaterMax = 32;

    // The first seeds from which the final check generates its queries and its extra commands.
    private const ulong FirstQuestion = 1UL << 32;
    private const ulong FirstLater = 1UL << 33;

    private const string OfSnapshots = "the snapshot lacks a part of the state, such as a field; or the result depends on the "
        + "order of a Dictionary or HashSet, which a restore changes";

    private const string OfSurroundings = "the result depends on a clock, random numbers or earlier queries";

    private readonly List<Applied> _log = [];
    private readonly List<LogIndex> _indexes = [];
    private MachineReplica? _replica;

    // A replica for the earlier indexes (checkpoints) at which servers open their on-disk states.
    private MachineReplica? _past;

    public const string Name = "same-answers";

    /// <summary>Whether any results were compared.</summary>
    public bool HasJudged { get; private set; }

    /// <summary>The last entry that any state machine has applied.</summary>
    public LogIndex Last => _indexes.Count > 0 ? _indexes[^1] : LogIndex.Zero;

    /// <summary>How many restores by an operator were applied up to <see cref="Last"/>.</summary>
    public int Restores { get; private set; }

    /// <summary>Handles an entry that a server has applied.</summary>
    public void HandleApplied(in Applied applied)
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
        if (world.Commands.HasOwnCommands && at >= 0 && applied.IsCommand)
        {
            Applied first = _log[at];
            HasJudged = true;
            if (!Same(first.Result, applied.Result))
            {
                throw Differs(
                    $"{Describe(applied)}, but server {first.Server} with {Readable.Of(first.Result.Span)}",
                    applied.Restored > LogIndex.Zero ? applied : first, applied.IsUpgraded != first.IsUpgraded);
            }
        }
    }

    /// <summary>Handles a server's query result. It had applied everything up to <paramref name="place"/>.</summary>
    public void HandleQueried(
        int server, LogIndex restored, LogIndex place, ReadOnlyMemory<byte> query, QueryResult answer)
    {
        // The replica is ahead of a server that lags, so it cannot predict that server's result.
        if (place >= Last && IsComparable(server))
        {
            _replica ??= new MachineReplica(world);
            CatchUp(_replica);
            Compare(server, restored, query, answer, _replica.Ask(query));
        }
    }

    /// <summary>Requires that the on-disk state that a server has just opened matches its checkpoint.</summary>
    public void HandleOpened(int server, SimApplyStage stage)
    {
        if (!IsComparable(server) || _log.Count == 0)
        {
            return;
        }

        if (_past?.Last.Index > stage.LastApplied)
        {
            world.StateFolders.Scratch.Close(_past.Machine);
            _past = null;
        }

        _past ??= new MachineReplica(world);
        CatchUp(_past, stage.LastApplied);
        for (ulong i = 0; i < QuestionsMax && world.Commands.MakeQuery(FirstQuestion + i) is { } query; i++)
        {
            (QueryResult answer, QueryResult expected) = (stage.Ask(query), _past.Ask(query));
            if (!Same(answer, expected))
            {
                throw Apart($"the query {Readable.Of(query)} returns {Text(answer)} instead of {Text(expected)}");
            }
        }

        if (stage.Machine.GetStateChecksum() != _past.Machine.GetStateChecksum())
        {
            throw Apart("its checksum differs from that of a replica");
        }

        ViolationException Apart(string what) => new(StatesOnDisk.Name, $"server {server} has opened "
            + $"{StatesOnDisk.Describe(stage.LastApplied)}, but {what}; "
            + "changes and checkpoint must be stored in one transaction");
    }

    /// <summary>
    /// Runs the final check, after the faults. Compares the query results of a new replica with those of every server that has
    /// applied everything. Then requires that snapshots of the replica contain the whole state, and nothing that came later.
    /// </summary>
    public void Examine()
    {
        if (!world.Commands.HasOwnCommands || _log.Count == 0)
        {
            return;
        }

        // This replica has never been queried before. If earlier queries have changed the others, their results differ.
        MachineReplica replica = new(world);
        CatchUp(replica);
        Question[] questions = Ask(replica);
        foreach (SimServer server in world.Servers)
        {
            if (server.Apply is { } stage && stage.LastApplied >= Last)
            {
                foreach (Question question in questions)
                {
                    Compare(server.Number, stage.Restored, question.Query, stage.Ask(question.Query), question.Answer);
                }
            }
        }

        RequireSnapshot(replica, questions, isLate: false);
        RequireSnapshot(replica, Ask(replica), isLate: true);
    }

    // An older version may know fewer queries.
    private bool IsComparable(int server) =>
        world.Commands.HasOwnCommands && (world.Options.UpgradedStateMachine is null || world.At(server).Code.RunsNew);

    private Question[] Ask(MachineReplica replica)
    {
        List<Question> questions = [];
        for (ulong i = 0; i < QuestionsMax && world.Commands.MakeQuery(FirstQuestion + i) is { } query; i++)
        {
            questions.Add(new Question(query, replica.Ask(query)));
        }

        if (questions.Count > 0 && questions.TrueForAll(question => question.Answer.Result is null))
        {
            throw new ViolationException("workload",
                $"none of {questions.Count} queries succeeds; {Readable.Of(questions[0].Query)}: {questions[0].Answer.Error}");
        }

        return [.. questions];
    }

    // Restores a copy from a snapshot and compares its results. If isLate is true, more commands are applied between capturing
    // the state and reading it.
    private void RequireSnapshot(MachineReplica replica, Question[] questions, bool isLate)
    {
        ulong from = isLate ? FirstLater + LaterMax : FirstLater;
        LogIndex index = replica.Last.Index;
        MachineReplica copy = new(world);
        ReadOnlyMemory<byte>[] expected = [];
        Action continues = () => expected = Continue(replica, from);
        string problem = replica.CopyTo(copy, isLate ? continues : () => { });

        // SimpleStateMachine saves its whole state at the capture, so reading that late cannot change it.
        bool mayBeLate = isLate && replica.Machine is not SimpleStateMachine;
        if (problem.Length > 0)
        {
            throw new ViolationException(Name, $"a snapshot of index {index} failed"
                + $"{(isLate ? " when later commands were applied before it was read" : "")}: {problem}");
        }

        if (!copy.IsRestored)
        {
            return;
        }

        HasJudged = true;
        if (!isLate)
        {
            continues();
        }

        string restored = $"a state machine that is restored from a snapshot of index {index} responds to";
        string cause = $". Possible causes: {OfSnapshots}"
            + (mayBeLate ? "; or the source that Capture returns sees the commands that are applied before it is read" : "");
        foreach (Question question in questions)
        {
            QueryResult answer = copy.Ask(question.Query);
            if (!Same(answer, question.Answer))
            {
                throw new ViolationException(Name, $"{restored} the query {Readable.Of(question.Query)} with {Text(answer)}, but "
                    + $"the original state machine returned {Text(question.Answer)}{cause}");
            }
        }

        ReadOnlyMemory<byte>[] results = Continue(copy, from);
        for (int i = 0; i < results.Length; i++)
        {
            if (!Same(expected[i], results[i]))
            {
                string command = Readable.Of(world.Commands.MakeCommand(from + (ulong)i));
                throw new ViolationException(Name, $"{restored} the command {command} with {Readable.Of(results[i].Span)}, but "
                    + $"the original state machine returned {Readable.Of(expected[i].Span)}{cause}");
            }
        }
    }

    // Applies commands that no server gets.
    private ReadOnlyMemory<byte>[] Continue(MachineReplica replica, ulong from)
    {
        ReadOnlyMemory<byte>[] results = new ReadOnlyMemory<byte>[LaterMax];
        for (int i = 0; i < results.Length; i++)
        {
            AppliedEntry last = replica.Last;
            results[i] = replica.Apply(
                new(last.Index.Next, last.Term, last.Time, default, world.Commands.MakeCommand(from + (ulong)i)));
        }

        return results;
    }

    private void CatchUp(MachineReplica replica, LogIndex? through = null)
    {
        for (; replica.Count < _log.Count && !(_indexes[replica.Count] > through); replica.Count++)
        {
            Applied applied = _log[replica.Count];
            ReadOnlyMemory<byte> result = replica.Apply(applied.Entry);
            if (applied.IsCommand && !Same(applied.Result, result))
            {
                throw Differs(
                    $"{Describe(applied)}, but a replica that applied the same commands with {Readable.Of(result.Span)}",
                    applied, !applied.IsUpgraded && world.Options.UpgradedStateMachine is not null);
            }
        }
    }

    private void Compare(int server, LogIndex restored, ReadOnlyMemory<byte> query, QueryResult answer, QueryResult expected)
    {
        HasJudged = true;
        if (!Same(answer, expected))
        {
            throw Differs(
                $"server {server} replied to the query {Readable.Of(query.Span)} after index {Last} with {Text(answer)}, but a "
                    + $"replica that has applied the same commands returns {Text(expected)}",
                new(default, default, IsCommand: false, server, restored, IsUpgraded: true), areOtherVersions: false);
        }
    }

    // Only the mismatch is certain, so the message lists possible causes, the most likely first.
    private ViolationException Differs(string what, in Applied by, bool areOtherVersions) => new(Name, by switch
    {
        _ when areOtherVersions => $"{what}. One result is from {VersionOf(world.Options.StateMachine())}, and one from "
            + $"{VersionOf(world.Versions.Validator)}. Possible causes: the versions return different command results, such "
            + $"as with a new field; or {OfSurroundings}",
        { Restored.Value: > 0 } => $"{what}; server {by.Server} had restored a snapshot of index {by.Restored}. "
            + $"Possible causes: {OfSnapshots}; or {OfSurroundings}",
        _ => $"{what}; no snapshot was restored. Possible causes: {OfSurroundings}",
    });

    private static string VersionOf(IStateMachine machine) => $"{machine.GetType().Name} with CodeVersion {machine.CodeVersion}";

    private static string Describe(in Applied applied) =>
        $"server {applied.Server} replied to command {Readable.Of(applied.Entry.Payload.Span)} at index {applied.Entry.Index} "
            + $"with {Readable.Of(applied.Result.Span)}";

    /// <summary>Formats a query result.</summary>
    public static string Text(QueryResult answer) =>
        answer.Result is { } result ? Readable.Of(result.Span) : $"an error ({answer.Error})";

    /// <summary>Whether two query results have the same value or the same error.</summary>
    public static bool Same(QueryResult one, QueryResult other) =>
        one.Result is { } result && other.Result is { } expected
            ? Same(result, expected)
            : one.Result is null && other.Result is null && string.Equals(one.Error, other.Error, StringComparison.Ordinal);

    private static bool Same(ReadOnlyMemory<byte> one, ReadOnlyMemory<byte> other) => one.Span.SequenceEqual(other.Span);

    private readonly record struct Question(byte[] Query, QueryResult Answer);

    /// <summary>An entry that a server's state machine has applied.</summary>
    /// <param name="Entry">The entry.</param>
    /// <param name="Result">The result.</param>
    /// <param name="IsCommand">Whether the entry was a command for the state machine itself.</param>
    /// <param name="Server">The server.</param>
    /// <param name="Restored">
    /// The last entry in the snapshot from which the server was restored; 0 if there was none.
    /// </param>
    /// <param name="IsUpgraded">Whether the server ran <see cref="SimOptions.UpgradedStateMachine"/>.</param>
    public readonly record struct Applied(
        AppliedEntry Entry, ReadOnlyMemory<byte> Result, bool IsCommand, int Server, LogIndex Restored, bool IsUpgraded);
}
