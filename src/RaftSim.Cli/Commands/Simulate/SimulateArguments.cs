using System.Globalization;
using RaftSim.Cli.Processes;
using RaftSim.Simulation;
using RaftSim.Simulation.Timing;
using RaftSim.Verification.Variables;

namespace RaftSim.Cli.Commands;

/// <summary>A request for a simulation.</summary>
/// <param name="First">The first seed.</param>
/// <param name="Last">The last seed.</param>
/// <param name="Servers">The number of servers, or null to let the seed decide.</param>
/// <param name="Duration">How long faults are injected.</param>
/// <param name="Faults">The kinds of faults.</param>
/// <param name="TraceFile">The file for the trace.</param>
/// <param name="ShrinkDirectory">The output directory for a shrunk failure.</param>
internal sealed record SimulationRequest(
    ulong First, ulong Last, int? Servers, Duration Duration, FaultPlan Faults, string? TraceFile, string? ShrinkDirectory)
{
    private const string TwiceOption = " --twice";

    /// <summary>The number of redundancy zones, or null to let the seed decide.</summary>
    public int? Zones { get; init; }

    /// <summary>The file for the trace hash of every seed in a range.</summary>
    public string? HashFile { get; init; }

    /// <summary>The file for the results of a range.</summary>
    public string? ResultsFile { get; init; }

    /// <summary>The range of which this one is a shard; null if it is not a shard.</summary>
    public (ulong First, ulong Last)? FullRange { get; init; }

    /// <summary>Whether the request is for a range of seeds, even if the range has only one.</summary>
    public bool IsRange { get; init; }

    /// <summary>The output file for the HTML timeline.</summary>
    public string? HtmlFile { get; init; }

    /// <summary>Whether every world runs a second time, which must give the same trace.</summary>
    public bool Twice { get; init; }

    /// <summary>Whether the servers run the variable store, with clients that use its locks.</summary>
    public bool HasVariables { get; init; }

    /// <summary>The engine of the servers.</summary>
    public SimEngine Engine { get; init; } = SimEngine.Builtin;

    /// <summary>Changes the options of a world; <see langword="null"/> for no change.</summary>
    public Func<SimOptions, SimOptions>? Adjust => AdjustOptions.Length == 0
        ? null
        : options => (HasVariables ? VariableWorld.Adjust(options) : options) with { Engine = Engine };

    /// <summary>The command-line options that reproduce <see cref="Adjust"/>, each after a space.</summary>
    public string AdjustOptions => (HasVariables ? VariableWorld.Option : "") + (Engine.IsBuiltIn ? "" : $" --engine {Engine}");

    /// <summary>Latency bounds, checked for a single world or across all worlds of a range.</summary>
    public IReadOnlyList<Requirement> Requirements { get; init; } = [];

    /// <summary>Runs the world of a seed once or twice, as requested.</summary>
    /// <param name="world">The world.</param>
    /// <param name="watch">Called with the second world, if there is one, before it runs.</param>
    public SimulationResult Run(SimWorld world, Action<SimWorld> watch)
    {
        SimulationResult result = ProgramInfo.WithReplayCommand(world.Run(Duration));
        if (!Twice || result.Violation is not null)
        {
            return result;
        }

        SimWorld second = CreateWorld(world.Seed);
        watch(second);
        UInt128 secondHash = second.Run(Duration).TraceHash;
        return secondHash == result.TraceHash
            ? result
            : result with
            {
                Violation = new Violation("repeatable", result.Elapsed, $"a second run has the hash {secondHash:x32}"),
                ReplayCommand = result.ReplayCommand + TwiceOption,
            };
    }

    /// <summary>Returns the run of one seed as a scenario.</summary>
    public SimScenario Scenario(SimulationResult result) => new()
    {
        Seed = result.Seed,
        Servers = result.Servers,
        IsSwarm = true,
        Zones = Zones,
        Faults = Faults,
        Duration = Duration,
        Requirements = IsRange ? [] : Requirements,
    };

    /// <summary>Returns the command line that runs the world of one seed.</summary>
    public string CommandFor(ulong seed)
    {
        CultureInfo culture = CultureInfo.InvariantCulture;
        string size = Servers is int servers ? string.Create(culture, $" --servers {servers}") : "";
        if (Zones is int zones)
        {
            size += string.Create(culture, $" --zones {zones}");
        }

        string extraOptions = AdjustOptions + (Twice ? TwiceOption : "");
        return string.Create(culture, $"simulate --seed {seed}{size} --duration {Duration} --faults {Faults}{extraOptions}");
    }

    /// <summary>Creates the world of one seed.</summary>
    public SimWorld CreateWorld(ulong seed, TextWriter? trace = null)
    {
        SimOptions Prepare(SimOptions drawn) => (Adjust?.Invoke(drawn) ?? drawn) with { IsInCampaign = IsRange };
        SimWorld world = SwarmWorlds.MakeSwarm(seed, Servers, Zones, Faults, SwarmTraits.None, Prepare).AdjustedBy(AdjustOptions);
        world.Trace = trace;
        return IsRange ? world.WithStateCoverage() : world.WithRequirements(Requirements);
    }
}

/// <summary>The options of the command as the user typed them.</summary>
internal sealed record SimulateArguments(
    string? Seed,
    string? Seeds,
    string? Servers,
    string? Zones,
    string? Duration,
    string? Faults,
    string? Trace,
    string? Scenario,
    string? Html,
    string? Shrink,
    bool Twice,
    IReadOnlyList<string> Require,
    string? Hashes,
    string? Shard,
    string? Results,
    bool Variables,
    string? Engine)
{
    /// <summary>Parses the options. If one is invalid, returns false and a one-line error with the value and the rule.</summary>
    public bool TryRead(out SimulationRequest request, out string error)
    {
        request = new SimulationRequest(0, 0, null, RaftSim.Duration.Seconds(60), FaultPlan.All, Trace, Shrink)
        {
            HtmlFile = Html,
            Twice = Twice,
            HasVariables = Variables,
            IsRange = Seeds is not null,
            HashFile = Hashes,
            ResultsFile = Results,
        };
        if (Scenario is not null)
        {
            string?[] conflicting = [Seed, Seeds, Servers, Zones, Duration, Faults, Hashes, Shard, Results];
            bool isValid = Array.TrueForAll(conflicting, static value => value is null) && !Twice && Require.Count == 0;
            error = isValid
                ? ""
                : $"--scenario {Scenario}: the file defines the whole run; only --trace, --html, --shrink, --variables and "
                    + "--engine can be used with it";
            return isValid;
        }

        return TryReadSeeds(ref request, out error)
            && TryReadServers(ref request, out error)
            && TryReadZones(ref request, out error)
            && TryReadDuration(ref request, out error)
            && TryReadFaults(ref request, out error)
            && TryReadRequirements(ref request, out error);
    }

    private bool TryReadRequirements(ref SimulationRequest request, out string error)
    {
        if (Shard is not null && Require.Count > 0)
        {
            error = $"--require {Require[0]}: cannot be used with --shard, which runs only some of the seeds: "
                + "pass it to 'simulate merge'";
            return false;
        }

        return TryReadRequirements(Require, ref request, out error);
    }

    /// <summary>Adds the values of <c>--require</c> to a request.</summary>
    public static bool TryReadRequirements(IEnumerable<string> texts, ref SimulationRequest request, out string error)
    {
        error = "";
        foreach (string text in texts)
        {
            if (!Requirement.TryParse(text, out Requirement requirement, out string rule))
            {
                error = $"--require {text}: {rule}";
                return false;
            }

            request = request with { Requirements = [.. request.Requirements, requirement] };
        }

        return true;
    }

    private bool TryReadSeeds(ref SimulationRequest request, out string error)
    {
        error = "";
        if ((Seed is null && Seeds is null) || (Seed is not null && Seeds is not null))
        {
            error = "specify one of --seed N, --seeds A..B and --scenario FILE";
            return false;
        }

        if (Seeds is not null && Trace is not null)
        {
            error = $"--trace {Trace}: can be used only with --seed";
            return false;
        }

        foreach ((string option, string? value) in new[] { ("--hashes", Hashes), ("--shard", Shard), ("--results", Results) })
        {
            if (Seeds is null && value is not null)
            {
                error = $"{option} {value}: can be used only with --seeds";
                return false;
            }
        }

        if (Seeds is not null && Html is not null && Shrink is null)
        {
            error = $"--html {Html}: requires --seed or --scenario, or --seeds with --shrink for the failing seed";
            return false;
        }

        if (TryReadRange(Seeds ?? $"{Seed}..{Seed}", out ulong first, out ulong last))
        {
            request = request with { First = first, Last = last };
            return Shard is null || TryReadShard(ref request, out error);
        }

        error = Seeds is null
            ? $"--seed {Seed}: must be a whole number from 0 to {ulong.MaxValue}"
            : $"--seeds {Seeds}: must be A..B, two whole numbers from 0 to {ulong.MaxValue}, the smaller one first";
        return false;
    }

    // A shard always has the same seeds, on every machine, and each seed is in exactly one shard.
    private bool TryReadShard(ref SimulationRequest request, out string error)
    {
        string[] parts = Shard!.Split('/');
        if (parts.Length != 2
            || !TryReadSeed(parts[0], out ulong index)
            || !TryReadSeed(parts[1], out ulong count)
            || index >= count)
        {
            error = $"--shard {Shard}: must be I/N, the shard number (from 0) and the number of shards, such as 0/8 to 7/8";
            return false;
        }

        UInt128 seeds = (UInt128)(request.Last - request.First) + 1;
        error = seeds >= count ? "" : $"--shard {Shard}: {seeds} seeds are too few for {count} shards";
        request = request with
        {
            First = (ulong)(request.First + StartOf(index)),
            Last = (ulong)(request.First + StartOf((UInt128)index + 1) - 1),
            FullRange = (request.First, request.Last),
        };
        return error.Length == 0;

        // Equals seeds * shard / count, without the product, which could overflow.
        UInt128 StartOf(UInt128 shard) => (seeds / count * shard) + (seeds % count * shard / count);
    }

    /// <summary>Parses an inclusive seed range <c>A..B</c>, where A must not exceed B.</summary>
    public static bool TryReadRange(string text, out ulong first, out ulong last)
    {
        string[] bounds = text.Split("..");
        last = 0;
        return TryReadSeed(bounds[0], out first) && bounds.Length == 2 && TryReadSeed(bounds[1], out last) && first <= last;
    }

    private static bool TryReadSeed(string text, out ulong seed) =>
        ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out seed);

    private bool TryReadServers(ref SimulationRequest request, out string error)
    {
        error = "";
        if (Servers is null)
        {
            return true;
        }

        if (int.TryParse(Servers, NumberStyles.None, CultureInfo.InvariantCulture, out int servers)
            && servers is >= 1 and <= SimWorld.ServersMax)
        {
            request = request with { Servers = servers };
            return true;
        }

        error = $"--servers {Servers}: must be a whole number from 1 to {SimWorld.ServersMax}";
        return false;
    }

    private bool TryReadZones(ref SimulationRequest request, out string error)
    {
        error = "";
        if (Zones is null)
        {
            return true;
        }

        if (int.TryParse(Zones, NumberStyles.None, CultureInfo.InvariantCulture, out int zones)
            && zones is >= 0 and <= SimWorld.ZonesMax)
        {
            request = request with { Zones = zones };
            return true;
        }

        error = $"--zones {Zones}: must be a whole number from 0 to {SimWorld.ZonesMax}";
        return false;
    }

    private bool TryReadDuration(ref SimulationRequest request, out string error)
    {
        error = "";
        if (Duration is null)
        {
            return true;
        }

        if (RaftSim.Duration.TryParse(Duration, out Duration duration, out _)
            && duration > RaftSim.Duration.Zero
            && duration <= SimWorld.DurationMax)
        {
            request = request with { Duration = duration };
            return true;
        }

        error = $"--duration {Duration}: must be a time above 0 and up to 8760h, such as 90s or 10m";
        return false;
    }

    private bool TryReadFaults(ref SimulationRequest request, out string error)
    {
        error = "";
        if (Faults is null)
        {
            return true;
        }

        if (FaultPlan.TryParse(Faults, out FaultPlan plan, out string reason))
        {
            request = request with { Faults = plan };
            return true;
        }

        error = $"--faults {Faults}: {reason}";
        return false;
    }
}
