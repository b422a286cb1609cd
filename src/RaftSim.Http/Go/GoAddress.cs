using RaftSim.Server;

namespace RaftSim.Http.Go;

/// <summary>
/// Validates IPv4 addresses like Go's net/netip, with the same error messages. .NET also accepts 127.1 and 0x7f.1.
/// </summary>
internal static class GoAddress
{
    private const int FieldCount = 4;

    /// <summary>Returns the validation error of an IPv4 address, or an empty string if it is valid.</summary>
    public static string ValidateIPv4(string text)
    {
        string[] fields = text.Split('.', FieldCount + 1);
        int start = 0;
        foreach (string field in fields.Take(FieldCount))
        {
            int digits = field.TakeWhile(char.IsAsciiDigit).Count();
            int end = start + field.Length;
            if (digits > 1 && field[0] == '0')
            {
                return "IPv4 field has octet with leading zero";
            }

            if (digits > 3 || (digits == 3 && string.CompareOrdinal(field[..3], "255") > 0))
            {
                return "IPv4 field has value >255";
            }

            if (digits < field.Length)
            {
                return $"unexpected character (at {GoText.Quote(text[(start + digits)..])})";
            }

            if (digits == 0 || end == text.Length - 1)
            {
                return $"IPv4 field must have at least one digit (at {GoText.Quote(text[end..])})";
            }

            start = end + 1;
        }

        return fields.Length switch
        {
            < FieldCount => "IPv4 address too short",
            > FieldCount => "IPv4 address too long",
            _ => "",
        };
    }
}
