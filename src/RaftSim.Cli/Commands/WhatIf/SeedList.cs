using RaftSim.WhatIf.Advisor;

namespace RaftSim.Cli.Commands.WhatIf;

/// <summary>Reads <c>--seed</c> and <c>--seeds</c>.</summary>
internal static class SeedList
{
    /// <summary>The default range for a single scenario.</summary>
    public const string ScenarioDefault = "1..200";

    /// <summary>The default range for each scenario of a check-up.</summary>
    public const string CheckUpDefault = "1..20";

    private const int RunsMax = 100_000;

    /// <summary>Returns the seeds of a command line.</summary>
    public static ulong[] Of(WhatIfArguments arguments)
    {
        string? seed = arguments.ValueOf(OptionNames.Seed);
        string? seeds = arguments.ValueOf(OptionNames.Seeds);
        if (seed is not null && seeds is not null)
        {
            throw new UsageException($"--seed {seed}: cannot be used with --seeds {seeds}");
        }

        string range = seed is not null ? $"{seed}..{seed}" : seeds ?? ScenarioDefault;
        if (!SimulateArguments.TryReadRange(range, out ulong first, out ulong last) || last - first >= RunsMax)
        {
            throw new UsageException(seed is not null
                ? $"--seed {seed}: must be a whole number from 0 to {ulong.MaxValue}"
                : $"--seeds {seeds}: must be A..B, two whole numbers, the smaller one first, and at most {RunsMax} seeds");
        }

        return [.. Enumerable.Range(0, (int)(last - first) + 1).Select(run => first + (ulong)run)];
    }
}
