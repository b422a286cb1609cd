using RaftSim.Server;

namespace RaftSim.Http.Go;

/// <summary>Reads booleans and numbers like Go's strconv, with the same error messages.</summary>
internal static class Strconv
{
    /// <summary>Reads a Go bool: 1, t, T, true, True, TRUE and their opposites. Accepts nothing else.</summary>
    public static bool TryParseBool(string text, out bool value)
    {
        value = text is "1" or "t" or "T" or "true" or "True" or "TRUE";
        return value || text is "0" or "f" or "F" or "false" or "False" or "FALSE";
    }

    /// <summary>Whether the text is a decimal 32-bit integer, with or without a sign.</summary>
    public static bool IsInt32(string text)
    {
        bool signed = text.Length > 0 && text[0] is '+' or '-';
        long limit = text.StartsWith('-') ? -(long)int.MinValue : int.MaxValue;
        return TryParseUint64(signed ? text[1..] : text, out ulong value, out _) && value <= (ulong)limit;
    }

    /// <summary>Parses an unsigned decimal 64-bit integer. On failure, returns false and Go's error message.</summary>
    public static bool TryParseUint64(string text, out ulong value, out string error)
    {
        value = 0;
        string reason = text.Length == 0 ? "invalid syntax" : "";
        foreach (char digit in text)
        {
            if (!char.IsAsciiDigit(digit))
            {
                reason = "invalid syntax";
                break;
            }

            UInt128 next = ((UInt128)value * 10) + (uint)(digit - '0');
            if (next > ulong.MaxValue)
            {
                reason = "value out of range";
                break;
            }

            value = (ulong)next;
        }

        error = reason.Length == 0 ? "" : $"strconv.ParseUint: parsing {GoText.Quote(text)}: {reason}";
        return reason.Length == 0;
    }
}
