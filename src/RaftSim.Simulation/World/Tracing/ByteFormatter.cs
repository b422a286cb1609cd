using System.Text;
using System.Text.Unicode;

namespace RaftSim.Simulation;

/// <summary>Formats the bytes of commands, queries and results for human readers.</summary>
internal static class ByteFormatter
{
    private const int BytesMax = 200;

    /// <summary>Returns text in quotation marks, and anything else in hexadecimal. Long values are truncated.</summary>
    public static string Of(ReadOnlySpan<byte> bytes)
    {
        if (Utf8.IsValid(bytes))
        {
            string text = Encoding.UTF8.GetString(bytes);
            if (!text.Any(char.IsControl))
            {
                return text.Length <= BytesMax ? $"\"{text}\"" : $"\"{text[..BytesMax]}…\" of {bytes.Length} bytes";
            }
        }

        return bytes.Length <= BytesMax / 2
            ? $"0x{Convert.ToHexStringLower(bytes)}"
            : $"0x{Convert.ToHexStringLower(bytes[..(BytesMax / 2)])}… of {bytes.Length} bytes";
    }
}
