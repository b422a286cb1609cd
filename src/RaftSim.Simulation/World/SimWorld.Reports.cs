using System.Globalization;
using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Faults;

namespace RaftSim.Simulation;

// The trace, the record, and the descriptions of a run.
public sealed partial class SimWorld
{
    /// <summary>
    /// Records what happens from now on, for a page that shows it. A record belongs to one world; otherwise
    /// <see cref="InvalidOperationException"/> is thrown. Default: no record. The run is the same with and without it.
    /// </summary>
    public RunRecord? Record
    {
        get;
        set
        {
            value?.Begin(this);
            field = value;
            Network.Recorded = value?.Messages;

            // Only recorded decisions show which fault has which effect.
            Decisions ??= value is null ? null : new DecisionLog();
            HearFates();
        }
    }

    // The network reports single messages only if there is a trace or a record.
    private void HearFates() => Network.Told = Trace is null && Record is null ? null : TellFate;

    /// <summary>Reports something that happens to the world, as opposed to an action of its servers.</summary>
    internal void Say(string what)
    {
        Trace?.Write($"{Now} {what}\n");
        Stage?.Teller?.Said(what);
        Record?.Said(what, _cause is int place ? Decisions?.Entries[place].Decision : null);
        if (_cause is int cause)
        {
            Decisions?.Tell(cause, Now, what);
        }
    }

    private void Say(SimServer server, string what) => Say($"s{server.Number} {what}");

    private void Tell(SimServer server, string what) => Trace?.Write($"{Now} s{server.Number} {what}\n");

    private void TellMessage(SimServer server, int from, in Envelope envelope)
    {
        if (Trace is null)
        {
            return;
        }

        if (envelope.Message.Kind != ServerMessageKind.Raft)
        {
            Tell(server, $"<- s{from} {envelope.Message.Kind}");
            return;
        }

        ref readonly RaftMessage raft = ref envelope.Message.Raft;
        string reject = raft.Reject ? $" rejected hint {raft.Hint}" : "";
        string entries = raft.Entries.Length > 0 ? $" entries {raft.Entries.Length}" : "";
        Tell(server, $"<- s{from} {raft.Kind} term {raft.Term} index {raft.Index}@{raft.LogTerm} commit {raft.Commit}"
            + entries + reject);
    }

    private void TellChange(SimServer server, in ServerObservation seen)
    {
        Record?.Changed(seen);
        if (Trace is not null)
        {
            Tell(server, $"is {seen.Now.Role} in term {seen.Now.Term}, log to {seen.Now.LastIndex}@{seen.Now.LastTerm}, durable "
                + $"{seen.Now.DurableIndex}, committed {seen.Now.Commit}");
        }
    }

    private void TellFate(int from, int to, in Envelope envelope, string what)
    {
        Trace?.Write($"{Now} s{from} -> s{to} {NameOf(envelope)} {what}\n");
        Record?.Messages.Befell(from, to, envelope, what);
    }

    private static string NameOf(in Envelope envelope) => envelope.Message.Kind == ServerMessageKind.Raft
        ? envelope.Message.Raft.Kind.ToString()
        : envelope.Message.Kind.ToString();

    internal static string Gist(ServerRequest request) => request switch
    {
        ProposeRequest { Session: null } propose => $"a command of {propose.Payload.Length} bytes",
        ProposeRequest { Session: { } session } => $"command {session}",
        TransferLeadershipRequest transfer => $"transfer leadership to {transfer.Id ?? transfer.Address ?? "the best voter"}",
        RemoveServerRequest remove => $"remove {remove.Id ?? remove.Address}",
        QueryRequest query => query.Stale ? "a stale query" : "a query",
        _ => request.GetType().Name,
    };

    // The command line creates worlds from the seed alone and does not interfere with them, so it cannot repeat any
    // other world.
    private string ReplayCommand => _isSwarm && _injector is not null && IsWhole
        ? string.Create(
            CultureInfo.InvariantCulture,
            $"dotnet run --project src/RaftSim.Cli -- simulate --seed {Seed} --servers {ServerCount}"
                + $"{(_zones is int zones ? $" --zones {zones}" : "")} --duration {_duration} --faults {_plan}{_option}")
                + string.Concat(_requirements.Select(requirement => $" --require '{requirement}'"))
        : string.Create(
            CultureInfo.InvariantCulture,
            $"the same program again, with {(_isAdjusted ? "SimWorld.Swarm(" : "new SimWorld(")}{Seed}, "
                + $"{(_isAdjusted ? "" : $"{ServerCount}, ")}...)");

    // Describes everything that the make-up of a world decides and the faults do not show.
    private string DescribeTraits()
    {
        ServerOptions options = _servers[0].Options;
        CultureInfo culture = CultureInfo.InvariantCulture;
        return string.Join(
            ", ",
            string.Create(culture, $"election timeout {options.ElectionTimeout}"),
            DescribeShape() + (Options.OldRelease is { } old ? $", an old release of level {old.Level}" : ""),
            options.Id.IsNone ? "random server ids" : "fixed server ids",
            Options.EncodesMessages ? "messages encoded as bytes" : "messages passed as objects",
            string.Create(culture,
                $"network delay {Options.Network.DelayMin.Rounded()} plus {Options.Network.DelayMean.Rounded()} on average"),
            DescribeMessageFaults(),
            string.Create(culture,
                $"disk operations {Options.Disk.OperationMin.Rounded()} to {Options.Disk.OperationMax.Rounded()}"),
            string.Create(culture, $"syncs {Options.Disk.SyncMin.Rounded()} to {Options.Disk.SyncMax.Rounded()}"),
            (Options.Disk.CopiesOnWrite ? "copy-on-write disks" : "disks that overwrite in place") + DescribeStateOnDisk(),
            string.Create(culture, $"mean apply time {Options.ApplyMean.Rounded()}") + DescribeServices(),
            string.Create(culture, $"mean step time {Options.StepMean.Rounded()}"),
            string.Create(culture, $"clock drift up to {Options.DriftPpmMax} ppm"),
            $"wall clock skew up to {Options.WallSkewMax.Rounded()}",
            options.ReadLease ? $"read leases with a drift bound of {options.ClockDriftPpmMax} ppm" : "no read leases",
            string.Create(culture, $"a snapshot every {options.SnapshotEntries} entries or {options.SnapshotBytes} bytes"),
            string.Create(culture,
                $"{options.TrailingEntries} trailing entries, snapshot chunks of {options.SnapshotChunkBytes} bytes"),
            string.Create(culture, $"log segments of {options.SegmentBytes} bytes, appends of up to {options.AppendEntriesMax} "
                + $"entries or {options.AppendBytesMax} bytes, {options.InflightAppendsMax} in flight"),
            string.Create(culture, $"at most {options.UncommittedEntriesMax} uncommitted entries"),
            string.Create(culture, $"{options.LogMemoryBytes} bytes of log in memory"),
            string.Create(culture, $"fault duration {FaultInjector.SpanOf(Seed, _plan).Rounded()}"),
            DescribeGaps(),
            string.Create(culture, $"MinQuorum {options.InitialAutopilot.MinQuorum}"),
            FaultInjector.IsReckless(Seed, _plan)
                ? "disk loss even while other servers seem dead"
                : "disk loss only within safe limits",
            string.Create(culture, $"a request every {_work.Gap.Rounded()}{(_work.HasWaves ? " in waves" : "")} "
                + $"(per 1000 requests: {_work.ReadsPerMille} reads, "
                + $"{_work.SessionsPerMille} in sessions), session clients: {_work.SessionClients}"));
    }

    private string DescribeStateOnDisk() => Validator switch
    {
        DiskTallyMachine { SyncDelay.Nanos: > 0 } tally => $", states on disk that are durable after {tally.SyncDelay}",
        IDiskStateMachine => ", states on disk",
        _ => "",
    };

    private string DescribeServices() =>
        (TallyServices.Of(Validator) is { Features: not TallyFeatures.None and var used }
            ? $", a state machine with {string.Join(" and ", used.ToString().Split(", ").Select(FaultCounts.Kebab))}"
            : "")
        + (Jobs is null ? "" : ", a job on the leader");

    private string DescribeShape()
    {
        if (!IsShaped)
        {
            return "no zones";
        }

        CultureInfo culture = CultureInfo.InvariantCulture;
        List<string> servers = [];
        foreach (SimServer server in _servers)
        {
            TrueServer one = WhatIs(server.Number);
            string zone = server.Options.Meta.GetValueOrDefault(ServerTraits.ZoneTag, "no zone");
            string version = one.VersionBy(server.Options.InitialAutopilot);
            string replica = one.IsReplica ? " replica" : "";
            string comes = server.Number < ServerCount - Options.Newcomers ? "" : " (joins later)";
            servers.Add(string.Create(culture, $"s{server.Number} {zone} {version}{replica}{comes}"));
        }

        return string.Join("; ", servers);
    }

    private string DescribeMessageFaults()
    {
        LinkOptions worst = FaultRates.Worsen(Seed, AskedKinds, Options.Network);
        CultureInfo culture = CultureInfo.InvariantCulture;
        return string.Create(culture, $"message faults per 1000 ({worst.DropPerMille} dropped, ")
            + string.Create(culture, $"{worst.DuplicatePerMille} duplicated, {worst.ReorderPerMille} reordered, ")
            + string.Create(culture,
                $"{worst.SlowPerMille} delayed, {worst.LateCopyPerMille} duplicated late, {worst.CorruptPerMille} corrupted)");
    }

    private string DescribeGaps()
    {
        string[] gaps =
        [
            .. AskedKinds.Where(FaultCatalogue.Strikes)
                .Select(kind => $"{FaultCounts.NameOf(kind)} every {FaultRates.MeanGap(Seed, _plan, kind).Rounded()}"),
        ];
        return gaps.Length == 0 ? "no timed faults" : $"on average {string.Join(", ", gaps)}";
    }
}
