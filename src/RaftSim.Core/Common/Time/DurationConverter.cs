using System.Globalization;

namespace RaftSim;

/// <summary>
/// Parses Go's duration syntax, and .NET's <see cref="TimeSpan"/> format if it has hours, minutes and seconds. Shorter forms are
/// refused because they mislead: to .NET, <c>2</c> is two days and <c>00:02</c> two minutes.
/// </summary>
internal sealed class DurationConverter : TextConverter<Duration>
{
    private const long NanosPerTick = 100;

    /// <inheritdoc/>
    protected override Duration Read(string text)
    {
        if (Duration.TryParse(text, out Duration duration, out _))
        {
            return duration;
        }

        bool hasSeconds = text.Count(character => character == ':') == 2;
        if (hasSeconds
            && TimeSpan.TryParseExact(text, "c", CultureInfo.InvariantCulture, out TimeSpan span)
            && span.Ticks is > long.MinValue / NanosPerTick and < long.MaxValue / NanosPerTick)
        {
            return new Duration(span.Ticks * NanosPerTick);
        }
        throw new FormatException("must be a duration such as 200ms, 10s or 1m30s");
    }
}
