using System.Globalization;

namespace RaftSim.Simulation.Timing;

/// <summary>The measures that a <see cref="Requirement"/> can limit.</summary>
public enum RunMeasure : byte
{
    /// <summary>Command latency: <see cref="RunTimes.Commands"/>.</summary>
    Commands,

    /// <summary>Failover duration: <see cref="RunTimes.Failovers"/>.</summary>
    Failovers,

    /// <summary>The longest unavailability: <see cref="RunTimes.Standstill"/>.</summary>
    Standstill,
}

/// <summary>A latency or availability limit that must hold during fault injection, in one run or across many.</summary>
/// <param name="Measure">The measure.</param>
/// <param name="Percent">The percentile that must stay within the limit, from 1 to 100. Unavailability supports only 100.</param>
/// <param name="Limit">The longest time allowed.</param>
public readonly record struct Requirement(RunMeasure Measure, int Percent, Duration Limit)
{
    /// <summary>Explains the format of a requirement.</summary>
    internal const string FormatHelp =
        "must be commands, failovers or standstill, then p1 to p99 or max, then <= and a time above 0, "
        + "such as 'commands p99 <= 200ms' or 'standstill max <= 5s'";

    /// <summary>
    /// Parses a requirement such as <c>commands p99 &lt;= 200ms</c>, <c>failovers max &lt;= 5s</c> or
    /// <c>standstill max &lt;= 5s</c>. If the text is invalid, returns false and an error message.
    /// </summary>
    public static bool TryParse(string? text, out Requirement requirement, out string error)
    {
        requirement = default;
        error = FormatHelp;
        string[] tokens = (text ?? "").Split(' ', StringSplitOptions.RemoveEmptyEntries);
        if (tokens is not [string measure, string statistic, "<=", string limit]
            || !TryReadMeasure(measure, out RunMeasure parsedMeasure)
            || !TryReadPercent(statistic, out int percent)
            || !Duration.TryParse(limit, out Duration maximum, out _) || maximum <= Duration.Zero)
        {
            return false;
        }

        if (parsedMeasure == RunMeasure.Standstill && percent < 100)
        {
            error = "standstill supports only max: 'standstill max <= TIME'";
            return false;
        }

        requirement = new(parsedMeasure, percent, maximum);
        error = "";
        return true;
    }

    /// <summary>
    /// Returns null if the requirement is met, otherwise what was measured instead. Without any measured commands or
    /// failovers, a requirement for them is not met.
    /// </summary>
    public string? Breach(RunTimes times)
    {
        ArgumentNullException.ThrowIfNull(times);
        Duration measured = Measure switch
        {
            RunMeasure.Commands => times.Commands.Percentile(Percent),
            RunMeasure.Failovers => times.Failovers.Percentile(Percent),
            _ => times.Standstill,
        };
        if (measured > Limit)
        {
            string start = Measure == RunMeasure.Standstill ? times.StandstillStart : "";
            return $"{this} is required, but the result was {measured.RoundedAgainst(Limit)}{start}";
        }

        string missing = Measure == RunMeasure.Commands ? "no command was acknowledged" : "there was no failover";
        return HasSamples(times) ? null : $"{this} is required, but {missing}";
    }

    /// <summary>Returns whether there are any samples for the measure.</summary>
    internal bool HasSamples(RunTimes times) => Measure switch
    {
        RunMeasure.Commands => times.Commands.Count > 0,
        RunMeasure.Failovers => times.Failovers.Count > 0,
        _ => true,
    };

    /// <summary>Returns the text that <see cref="TryParse"/> reads.</summary>
    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture,
        $"{FaultCounts.ToKebabCase(Measure.ToString())} {(Percent == 100 ? "max" : $"p{Percent}")} <= {Limit}");

    private static bool TryReadMeasure(string name, out RunMeasure measure)
    {
        foreach (RunMeasure one in Enum.GetValues<RunMeasure>())
        {
            if (string.Equals(FaultCounts.ToKebabCase(one.ToString()), name, StringComparison.Ordinal))
            {
                measure = one;
                return true;
            }
        }

        measure = default;
        return false;
    }

    private static bool TryReadPercent(string statistic, out int percent)
    {
        percent = 100;
        return string.Equals(statistic, "max", StringComparison.Ordinal)
            || (statistic.StartsWith('p')
                && int.TryParse(statistic.AsSpan(1), NumberStyles.None, CultureInfo.InvariantCulture, out percent)
                && percent is >= 1 and <= 99);
    }
}
