using System.Globalization;
using System.Text.Json.Serialization;
using RaftSim.Simulation;
using RaftSim.Simulation.Campaigns;
using RaftSim.Simulation.Timing;

namespace RaftSim.Verification.Campaigns;

/// <summary>The JSON form of a <see cref="CampaignRecord"/>. The property names are the file format.</summary>
internal sealed record CampaignDto
{
    private const int CurrentFormat = 1;

    public required int Format { get; init; }

    public required string Program { get; init; }

    public required int? Servers { get; init; }

    public required int? Zones { get; init; }

    public required string Duration { get; init; }

    public required string Faults { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Variables { get; init; }

    // Left out for the built-in engine.
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Engine { get; init; }

    public required IReadOnlyList<string> Seeds { get; init; }

    // Files of earlier versions do not have this.
    public IReadOnlyList<string> Requested { get; init; } = [];

    public required ulong Worlds { get; init; }

    public required ulong Unrecoverable { get; init; }

    public required long SimulatedNanos { get; init; }

    public required long Events { get; init; }

    public required string TraceSum { get; init; }

    // The number of injections of each kind of fault.
    public required SortedDictionary<string, long> Struck { get; init; }

    public required IReadOnlyList<string> Reached { get; init; }

    public required SortedDictionary<string, ulong> Sometimes { get; init; }

    // Per-checker coverage: the number of worlds with a non-vacuous check.
    public required SortedDictionary<string, ulong> Judged { get; init; }

    // Left out if empty. Files of earlier versions have only Unrecoverable.
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public SortedDictionary<string, ulong>? Unchecked { get; init; }

    public required HistogramDto Commands { get; init; }

    public required HistogramDto Failovers { get; init; }

    // The longest unavailability.
    public required long StandstillNanos { get; init; }

    public required IReadOnlyList<FailureDto> Failures { get; init; }

    public static CampaignDto Of(CampaignRecord record)
    {
        SimCampaign campaign = record.Campaign;
        return new()
        {
            Format = CurrentFormat,
            Program = record.Program,
            Servers = record.Servers,
            Zones = record.Zones,
            Duration = record.Duration.ToString(),
            Faults = record.Faults.ToString(),
            Variables = record.HasVariables,
            Engine = record.Engine is SimEngine.BuiltInName ? null : record.Engine,
            Seeds = [.. record.Seeds.Ranges.Select(SeedSet.Describe)],
            Requested = [.. record.Requested.Ranges.Select(SeedSet.Describe)],
            Worlds = campaign.Worlds,
            Unrecoverable = campaign.Unrecoverable,
            SimulatedNanos = campaign.Simulated.Nanos,
            Events = campaign.Events,
            TraceSum = campaign.TraceSum.ToString("x32", CultureInfo.InvariantCulture),
            Struck = Sorted(FaultCounts.Kinds.ToArray().Where(kind => campaign.Faults[kind] > 0)
                .Select(kind => KeyValuePair.Create(FaultCounts.NameOf(kind), campaign.Faults[kind]))),
            Reached = [.. StatesReached.All.ToArray().Where(campaign.Reached.Contains).Select(StatesReached.NameOf)],
            Sometimes = Sorted(campaign.Sometimes),
            Judged = Sorted(campaign.Judged),
            Unchecked = campaign.Unchecked.Count > 0 ? Sorted(campaign.Unchecked) : null,
            Commands = HistogramDto.Of(campaign.Times.Commands),
            Failovers = HistogramDto.Of(campaign.Times.Failovers),
            StandstillNanos = campaign.Times.Standstill.Nanos,
            Failures = [.. campaign.Failures.Select(FailureDto.Of)],
        };
    }

    /// <summary>Throws <see cref="FormatException"/> if the content is inconsistent.</summary>
    public CampaignRecord ToRecord()
    {
        Require(Format == CurrentFormat, $"format {Format} is not {CurrentFormat}: another version wrote it");
        Require(
            !Requested.Concat(Reached).Contains(null, StringComparer.Ordinal)
            && Failures.All(static failure => failure is { Checker: not null, Explanation: not null, Replay: not null })
            && Commands.Buckets is not null && Failovers.Buckets is not null,
            "a value is null or missing");
        Require(RaftSim.Duration.TryParse(Duration, out Duration duration, out _), $"Duration \"{Duration}\" is not a duration");
        Require(FaultPlan.TryParse(Faults, out FaultPlan faults, out string reason), $"Faults \"{Faults}\": {reason}");
        Require(Engine is null || SimEngine.Names.Contains(Engine, StringComparer.Ordinal), $"there is no engine \"{Engine}\"");
        CampaignRecord record = new()
        {
            Program = Program,
            Servers = Servers,
            Zones = Zones,
            Duration = duration,
            Faults = faults,
            HasVariables = Variables,
            Engine = Engine ?? SimEngine.BuiltInName,
        };
        Read(nameof(Seeds), Seeds, record.Seeds);
        Read(nameof(Requested), Requested, record.Requested);
        Require(record.Seeds.Count == Worlds,
            $"the number of worlds, {Worlds}, differs from the number of seeds, {record.Seeds.Count}");
        Fill(record.Campaign);
        return record;
    }

    private void Fill(SimCampaign campaign)
    {
        Require(UInt128.TryParse(TraceSum, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out UInt128 sum),
            $"TraceSum \"{TraceSum}\" is not a hexadecimal number");
        campaign.TraceSum = sum;
        campaign.Worlds = Worlds;
        campaign.Unrecoverable = Unrecoverable;
        campaign.Simulated = new Duration(SimulatedNanos);
        campaign.Events = Events;
        campaign.Times.Commands.Add(Commands.ToHistogram());
        campaign.Times.Failovers.Add(Failovers.ToHistogram());
        campaign.Times.RecordUnavailability(new Duration(StandstillNanos));

        // Files up to release 0.12.0 count a fault that no longer exists.
        foreach ((string name, long count) in Struck.Where(static struck => struck.Key is not "old-release"))
        {
            Require(FaultCounts.TryFind(name, out FaultKind kind), $"Struck: there is no fault \"{name}\"");
            campaign.Faults.Add(kind, count);
        }

        foreach (string name in Reached)
        {
            Require(StatesReached.TryFind(name, out SimState state), $"Reached: there is no state \"{name}\"");
            campaign.Reached = campaign.Reached.With(state);
        }

        SortedDictionary<string, ulong> notChecked = Unchecked ?? [with(StringComparer.Ordinal)];
        if (Unchecked is null && Unrecoverable > 0)
        {
            notChecked[$"recovery, because {SeedRun.LostDisks}"] = Unrecoverable;
        }

        campaign.AddRecorded(Sometimes, Judged, notChecked, Failures.Select(static failure => failure.ToFailure()));
    }

    private static void Read(string name, IReadOnlyList<string> ranges, SeedSet seeds)
    {
        foreach (string text in ranges)
        {
            Require(SeedSet.TryParse(text, out (ulong First, ulong Last) range) && seeds.TryAdd(range.First, range.Last),
                $"{name} \"{text}\" is not a range A..B, or overlaps another one");
        }
    }

    /// <summary>Throws <see cref="FormatException"/> with a reason unless a condition holds.</summary>
    public static void Require(bool condition, string message)
    {
        if (!condition)
        {
            throw new FormatException(message);
        }
    }

    private static SortedDictionary<string, TValue> Sorted<TValue>(IEnumerable<KeyValuePair<string, TValue>> pairs)
    {
        SortedDictionary<string, TValue> sorted = new(StringComparer.Ordinal);
        foreach ((string key, TValue value) in pairs)
        {
            sorted.Add(key, value);
        }

        return sorted;
    }
}

/// <summary>The JSON form of a latency histogram (<see cref="Spans"/>).</summary>
internal sealed record HistogramDto(long MaxNanos, SortedDictionary<int, long> Buckets)
{
    public static HistogramDto Of(Spans histogram) => new(histogram.Max.Nanos, histogram.Buckets());

    public Spans ToHistogram()
    {
        Spans? histogram = Spans.Of(Buckets, new Duration(MaxNanos));
        CampaignDto.Require(histogram is not null, "the recorded times are invalid");
        return histogram!;
    }
}

/// <summary>The JSON form of a <see cref="CampaignFailure"/>.</summary>
internal sealed record FailureDto(ulong Seed, string Checker, long TimeNanos, string Explanation, string Replay)
{
    public static FailureDto Of(CampaignFailure failure) =>
        new(failure.Seed, failure.Checker, failure.Time.Nanos, failure.Explanation, failure.ReplayCommand);

    public CampaignFailure ToFailure() => new(Seed, Checker, new Duration(TimeNanos), Explanation, Replay);
}
