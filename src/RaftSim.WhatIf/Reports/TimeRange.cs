namespace RaftSim.WhatIf.Reports;

/// <summary>The minimum, median and maximum of a time over many runs.</summary>
/// <param name="Min">The lowest value.</param>
/// <param name="Median">The median.</param>
/// <param name="Max">The highest value.</param>
internal readonly record struct TimeRange(Duration Min, Duration Median, Duration Max)
{
    /// <summary>Returns the range of at least one time.</summary>
    public static TimeRange Of(IEnumerable<Duration> times)
    {
        Duration[] sorted = [.. times.Order()];
        return new(sorted[0], sorted[sorted.Length / 2], sorted[^1]);
    }

    /// <summary>Returns "38s to 47s", or a single time if both are rounded to the same.</summary>
    public override string ToString() => RunReport.Round(Min) == RunReport.Round(Max)
        ? RunReport.Round(Max).ToString()
        : $"{RunReport.Round(Min)} to {RunReport.Round(Max)}";
}
