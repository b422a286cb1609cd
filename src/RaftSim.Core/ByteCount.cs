using System.Globalization;

namespace RaftSim;

/// <summary>Writes sizes for people.</summary>
internal static class ByteCount
{
    /// <summary>Returns a size such as <c>512 B</c>, <c>1.5 KiB</c> or <c>2 GiB</c>.</summary>
    public static string Text(long bytes)
    {
        string[] units = ["B", "KiB", "MiB", "GiB", "TiB"];
        int unit = 0;
        double size = bytes;
        for (; size >= 1024 && unit < units.Length - 1; unit++)
        {
            size /= 1024;
        }

        return string.Create(CultureInfo.InvariantCulture, $"{size:0.#} {units[unit]}");
    }
}
