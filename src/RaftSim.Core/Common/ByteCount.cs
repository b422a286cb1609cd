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
        long size = 1;
        while (unit < units.Length - 1 && bytes >= size * 1024)
        {
            unit++;
            size *= 1024;
        }

        // Rounds to the nearest tenth of the unit.
        long tenths = long.CreateSaturating((((Int128)bytes * 10) + (size / 2)) / size);
        return tenths % 10 == 0
            ? string.Create(CultureInfo.InvariantCulture, $"{tenths / 10} {units[unit]}")
            : string.Create(CultureInfo.InvariantCulture, $"{tenths / 10}.{tenths % 10} {units[unit]}");
    }
}
