using System.Globalization;

namespace RaftSim;

/// <summary>Formats a number of bytes with a unit, such as MiB.</summary>
internal static class ByteCount
{
    /// <summary>Returns a size such as <c>512 B</c>, <c>1.5 KiB</c> or <c>2 GiB</c>.</summary>
    public static string Format(long bytes)
    {
        string[] units = ["B", "KiB", "MiB", "GiB", "TiB"];
        int unit = 0;
        while (unit < units.Length - 1 && bytes >= 1L << (10 * (unit + 1)))
        {
            unit++;
        }

        long size = 1L << (10 * unit);
        long tenths = long.CreateSaturating((((Int128)bytes * 10) + (size / 2)) / size);
        return tenths % 10 == 0
            ? string.Create(CultureInfo.InvariantCulture, $"{tenths / 10} {units[unit]}")
            : string.Create(CultureInfo.InvariantCulture, $"{tenths / 10}.{tenths % 10} {units[unit]}");
    }
}
