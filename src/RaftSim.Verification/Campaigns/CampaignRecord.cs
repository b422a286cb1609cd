using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using RaftSim.Simulation;

namespace RaftSim.Verification.Campaigns;

/// <summary>
/// The results of one shard of a campaign, with its seeds and world settings. Shards from several machines can be merged; the
/// result is the same as if one machine had run all seeds. Not thread-safe.
/// </summary>
internal sealed partial class CampaignRecord
{
    /// <summary>The version of the program that ran the seeds.</summary>
    public required string Program { get; init; }

    /// <summary>The number of servers of each world; <see langword="null"/> if drawn from the seed.</summary>
    public int? Servers { get; init; }

    /// <summary>The number of redundancy zones; <see langword="null"/> if drawn from the seed.</summary>
    public int? Zones { get; init; }

    /// <summary>How long faults were injected in each world.</summary>
    public required Duration Duration { get; init; }

    /// <summary>The faults that could be injected.</summary>
    public required FaultPlan Faults { get; init; }

    /// <summary>The name of the worlds' engine.</summary>
    public string Engine { get; init; } = SimEngine.BuiltInName;

    /// <summary>Whether the worlds ran with <c>--variables</c>.</summary>
    internal bool HasVariables { get; init; }

    /// <summary>The seeds that have run.</summary>
    public SeedSet Seeds { get; } = new();

    /// <summary>
    /// The seeds that were requested, on all machines together; empty if that is not known. Other seeds may have run, too.
    /// </summary>
    public SeedSet Requested { get; } = new();

    /// <summary>The requested seeds that have not run to completion.</summary>
    public SeedSet Missing => Requested.Without(Seeds);

    /// <summary>The combined results.</summary>
    public SimCampaign Campaign { get; } = new();

    /// <summary>Adds a run; throws <see cref="ArgumentException"/> if its seed has already run.</summary>
    public void Add(SimulationResult result)
    {
        ArgumentNullException.ThrowIfNull(result);
        if (!Seeds.TryAdd(result.Seed, result.Seed))
        {
            throw new ArgumentException($"seed {result.Seed} has already run", nameof(result));
        }

        // A failure must not depend on which other seeds are in the same shard.
        Campaign.Add(result with { MissingFaults = [] });
    }

    /// <summary>
    /// Merges another shard. Returns false with a reason, and changes nothing, if a seed is in both shards, or if their
    /// settings or program versions differ.
    /// </summary>
    public bool TryAdd(CampaignRecord part, out string error)
    {
        ArgumentNullException.ThrowIfNull(part);
        error = "";
        if (!string.Equals(Program, part.Program, StringComparison.Ordinal))
        {
            error = $"it was run by version {part.Program}, but the others by {Program}";
        }
        else if (!string.Equals(WorldFlags, part.WorldFlags, StringComparison.Ordinal))
        {
            error = $"it was run with{part.WorldFlags}, but the others with{WorldFlags}";
        }

        foreach ((ulong first, ulong last) in part.Seeds.Ranges)
        {
            if (Seeds.Overlaps(first, last) && error.Length == 0)
            {
                error = $"seeds {SeedSet.Describe((first, last))}: some are in another file, too";
            }
        }

        if (error.Length > 0)
        {
            return false;
        }

        foreach ((ulong first, ulong last) in part.Seeds.Ranges)
        {
            Seeds.TryAdd(first, last);
        }

        // Every shard lists all requested seeds of the campaign, so these ranges may overlap.
        foreach ((ulong first, ulong last) in part.Requested.Without(Requested).Ranges)
        {
            Requested.TryAdd(first, last);
        }

        Campaign.Add(part.Campaign);
        return true;
    }

    /// <summary>Returns the record as JSON.</summary>
    public string ToJson() => JsonSerializer.Serialize(CampaignDto.Of(this), Format().CampaignDto) + "\n";

    /// <summary>
    /// Reads what <see cref="ToJson"/> has written. Returns false with a reason if the text is anything else.
    /// </summary>
    public static bool TryParse(string json, out CampaignRecord record, out string error)
    {
        try
        {
            record = JsonSerializer.Deserialize(json, Format().CampaignDto)?.ToRecord()
                ?? throw new FormatException("it is empty");
            error = "";
            return true;
        }
        catch (Exception e) when (e is JsonException or FormatException or OverflowException)
        {
            record = new CampaignRecord { Program = "", Duration = Duration.Zero, Faults = FaultPlan.None };
            error = e is FormatException ? e.Message : "it was not written by simulate --results";
            return false;
        }
    }

    private static RecordJson Format() => new(new()
    {
        WriteIndented = true,
        NewLine = "\n",
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
        RespectNullableAnnotations = true,
    });

    private string WorldFlags =>
        (Servers is { } servers ? $" --servers {servers}" : "") + (Zones is { } zones ? $" --zones {zones}" : "")
            + $" --duration {Duration} --faults {Faults}" + (HasVariables ? " --variables" : "")
            + (Engine is SimEngine.BuiltInName ? "" : $" --engine {Engine}");

    [JsonSerializable(typeof(CampaignDto), GenerationMode = JsonSourceGenerationMode.Metadata)]
    private sealed partial class RecordJson : JsonSerializerContext;
}
