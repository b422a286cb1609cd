using System.Globalization;
using System.Text;

namespace RaftSim.Server;

/// <summary>Formats text as Go's <c>%q</c> does, for error messages that must match Nomad's.</summary>
internal static class GoText
{
    /// <summary>Puts text in double quotes, with quotes, backslashes and control characters escaped.</summary>
    public static string Quote(string text)
    {
        StringBuilder quoted = new("\"", text.Length + 2);
        foreach (Rune rune in text.EnumerateRunes())
        {
            string escaped = rune.Value switch
            {
                '"' => "\\\"",
                '\\' => "\\\\",
                '\a' => "\\a",
                '\b' => "\\b",
                '\f' => "\\f",
                '\n' => "\\n",
                '\r' => "\\r",
                '\t' => "\\t",
                '\v' => "\\v",
                < 0x20 or 0x7F => string.Create(CultureInfo.InvariantCulture, $"\\x{rune.Value:x2}"),
                >= 0x80 and < 0xA0 => string.Create(CultureInfo.InvariantCulture, $"\\u{rune.Value:x4}"),
                _ => rune.ToString(),
            };
            quoted.Append(escaped);
        }

        return quoted.Append('"').ToString();
    }
}
