using RaftSim.Server;

namespace RaftSim.Testing;

/// <summary>What the passed runs of a fault test have exercised.</summary>
public sealed class FaultCoverage
{
    private const int KindsShownMax = 8;

    // System.Text.Json says this of a command that was serialized as its derived type, which nobody does on purpose.
    private const string MissingDiscriminator = "must specify a type discriminator";

    private readonly SortedSet<string> _kinds = new(StringComparer.Ordinal);
    private readonly HashSet<string> _appliedKinds = new(StringComparer.Ordinal);
    private int? _jobCommands;
    private int _calls;
    private string? _obstacle;
    private string? _jobRefusal;
    private string? _queryRefusal;
    private bool _expectsRefusals;
    private bool _hasIdleJob;

    internal FaultCoverage()
    {
    }

    internal FaultCoverage(ScheduleRun run, int? checkedCalls)
    {
        ClusterDriver cluster = run.Cluster;
        Schedules = 1;
        TraceHash = cluster.TraceHash;
        Warnings = [.. cluster.Setup.Warnings.Distinct(StringComparer.Ordinal)];
        UnknownOutcomes = run.Operations.UnknownOutcomes;
        Elections = cluster.Events.Elections;
        Restores = cluster.Events.Restores;
        Prunings = cluster.Events.Prunings;
        _hasIdleJob = run.Hosted.HasIdleJob;
        _jobCommands = cluster.Setup is { HasHostedCode: true } or { LeaderJob: not null } ? 0 : null;
        CheckedCalls = checkedCalls;
        _calls = run.Operations.Calls;
        _kinds.UnionWith(cluster.Setup.Codec.DeclaredKinds);
        foreach (Operation operation in run.Operations.All)
        {
            Count(operation, run);
        }
    }

    /// <summary>The number of schedules.</summary>
    public int Schedules { get; private init; }

    /// <summary>The schedules' commands that were applied. For client code, the calls for which a command was applied.</summary>
    public int CommandsApplied { get; private set; }

    /// <summary>The commands that were refused before they entered the log, as by <c>ValidateCommand</c>.</summary>
    public int CommandsRefused { get; private set; }

    /// <summary>How often the sender of a command was told that its outcome is unknown.</summary>
    public int UnknownOutcomes { get; private init; }

    /// <summary>The queries that have returned a result.</summary>
    public int Queries { get; private set; }

    /// <summary>The elections that a server has won.</summary>
    public int Elections { get; private init; }

    /// <summary>How often a server has restored its state machine from a snapshot.</summary>
    public int Restores { get; private init; }

    /// <summary>The dead servers that autopilot has removed.</summary>
    public int Prunings { get; private init; }

    /// <summary>
    /// The kinds of command that were generated or have a <c>JsonDerivedType</c>, but were never applied, not even inside another
    /// command.
    /// </summary>
    public IReadOnlyList<string> NeverApplied => [.. _kinds.Where(kind => !_appliedKinds.Contains(kind))];

    /// <summary>What the test does not cover, although it may seem to. Each is also written to the console, once.</summary>
    public IReadOnlyList<string> Warnings { get; private init; } = [];

    /// <summary>The sum of the hashes of all simulated runs.</summary>
    internal UInt128 TraceHash { get; private init; }

    /// <summary>The calls that the default model has checked; <see langword="null"/> if it does not apply.</summary>
    internal int? CheckedCalls { get; private init; }

    /// <summary>Why the runs have tested nothing, as far as faults do not explain it; otherwise <see langword="null"/>.</summary>
    internal string? Vacuity
    {
        get
        {
            if (CommandsApplied == 0 && _obstacle is not null && !_expectsRefusals)
            {
                return $"No generated command was applied, so the property tests nothing: {_obstacle}\n"
                    + "If all are meant to be refused, check their outcomes in Requests, in AfterHealing";
            }

            if (_jobCommands == 0 && _jobRefusal is not null)
            {
                return $"No command of the leader job was applied: {_jobRefusal}";
            }

            return _hasIdleJob ? "A leader job sent no request. Give it the client's Time, and an interval below 1 s" : null;
        }
    }

    /// <summary>Returns the counts in one line.</summary>
    public override string ToString() => ToString(NeverApplied);

    internal string ToString(IReadOnlyList<string> neverApplied)
    {
        List<string> parts =
        [
            $"commands: {CommandsApplied} applied, {CommandsRefused} refused, {UnknownOutcomes} unknown",
            $"queries: {Queries}", $"elections: {Elections}", $"snapshots loaded: {Restores}", $"prunings: {Prunings}",
        ];
        if (_jobCommands is not null)
        {
            parts.Add($"commands of jobs: {_jobCommands}");
        }

        if (CheckedCalls is not null)
        {
            parts.Add($"calls checked by the state machine: {CheckedCalls} of {_calls}");
        }

        if (_queryRefusal is not null)
        {
            parts.Add($"the query {_queryRefusal}");
        }

        if (neverApplied.Count > 0)
        {
            parts.Add($"never applied: {string.Join(", ", neverApplied.Take(KindsShownMax))}");
        }

        parts.AddRange(Warnings.Select(static warning => $"warning: {warning}"));
        return string.Join("; ", parts);
    }

    internal FaultCoverage Add(FaultCoverage run)
    {
        FaultCoverage sum = new()
        {
            Schedules = Schedules + run.Schedules,
            TraceHash = TraceHash + run.TraceHash,
            CommandsApplied = CommandsApplied + run.CommandsApplied,
            CommandsRefused = CommandsRefused + run.CommandsRefused,
            UnknownOutcomes = UnknownOutcomes + run.UnknownOutcomes,
            Queries = Queries + run.Queries,
            Elections = Elections + run.Elections,
            Restores = Restores + run.Restores,
            Prunings = Prunings + run.Prunings,
            Warnings = [.. Warnings.Union(run.Warnings, StringComparer.Ordinal)],
            _obstacle = run._obstacle ?? _obstacle,
            _jobRefusal = run._jobRefusal ?? _jobRefusal,
            _queryRefusal = run._queryRefusal ?? _queryRefusal,
            _expectsRefusals = _expectsRefusals || run._expectsRefusals,
            _hasIdleJob = (Schedules == 0 || _hasIdleJob) && run._hasIdleJob,
            _jobCommands = run._jobCommands is int jobCommands ? _jobCommands.GetValueOrDefault() + jobCommands : null,
            CheckedCalls = run.CheckedCalls is int checkedCalls ? CheckedCalls.GetValueOrDefault() + checkedCalls : null,
            _calls = _calls + run._calls,
        };
        sum._kinds.UnionWith(_kinds.Concat(run._kinds));
        sum._appliedKinds.UnionWith(_appliedKinds.Concat(run._appliedKinds));
        return sum;
    }

    private void Count(Operation operation, ScheduleRun run)
    {
        PayloadCodec codec = run.Cluster.Setup.Codec;
        ClientRequest call = operation.Call;
        ErrorReply? error = operation.GetReplies<ErrorReply>().FirstOrDefault(RequestHistory.IsRefusal);
        string? refusal = error is null ? null : $"{codec.FormatRequest(call.Payload, call.IsQuery)} was refused: {error.Text}";
        if (call.IsQuery)
        {
            _queryRefusal ??= refusal;
            if (call.Outcome == RequestOutcome.Succeeded)
            {
                Queries++;
            }

            return;
        }

        string kind = codec.KindOf(call.Payload);
        _kinds.Add(kind);
        if (operation.GetAttempts().Any(static attempt => attempt.Reply is CommandReply or SetAutopilotConfigReply))
        {
            CountApplied(operation, kind, codec);
        }
        else if (operation.Source == OperationSource.LeaderJob)
        {
            if (run.Cluster.Setup.HasHostedCode)
            {
                _jobRefusal ??= refusal;
            }
        }
        else if (refusal is not null)
        {
            CommandsRefused++;
            _obstacle ??= refusal;
            _expectsRefusals |= run.WereRequestsInspected && !refusal.Contains(MissingDiscriminator, StringComparison.Ordinal);
        }
        else if (operation.GetAttempts().All(static attempt => attempt.Outcome == RequestOutcome.Succeeded))
        {
            _obstacle ??= $"the client code sent no command for {codec.FormatRequest(call.Payload, isQuery: false)}";
        }
    }

    private void CountApplied(Operation operation, string kind, PayloadCodec codec)
    {
        _appliedKinds.Add(kind);
        foreach (Attempt attempt in operation.GetAttempts())
        {
            if (attempt is { Request: ProposeRequest sent, Reply: CommandReply })
            {
                _appliedKinds.Add(codec.KindOf(sent.Payload));
                _appliedKinds.UnionWith(codec.KindsIn(sent.Payload));
            }
        }

        if (operation.Source == OperationSource.LeaderJob)
        {
            _jobCommands++;
        }
        else
        {
            CommandsApplied++;
        }
    }
}
