using System.Globalization;

namespace RaftSim;

/// <summary>Normalizes addresses to a canonical form. Source: RFC 4291, section 2.2.</summary>
internal static class AddressNormalizer
{
    private const int Groups = 8;

    /// <summary>Returns the address in lower case, with a bracketed IPv6 address in its shortest form (RFC 5952).</summary>
    public static string Normalize(string address)
    {
        int end = address.StartsWith('[') ? address.IndexOf(']', StringComparison.Ordinal) : -1;
        if (end > 0 && ExpandIPv6(address[1..end]) is { } groups)
        {
            address = $"[{Shorten(groups)}{address[end..]}";
        }
        return address.ToLowerInvariant();
    }

    // Replaces the first of the longest runs of two or more zeros.
    private static string Shorten(List<string> groups)
    {
        int start = 0, length = 0;
        for (int i = 0, run = 0; i < groups.Count; i++)
        {
            run = groups[i] is "0" ? run + 1 : 0;
            if (run > length)
            {
                start = i + 1 - run;
                length = run;
            }
        }

        return length < 2
            ? string.Join(':', groups)
            : $"{string.Join(':', groups[..start])}::{string.Join(':', groups[(start + length)..])}";
    }

    // Returns null if the text is not an IPv6 address.
    private static List<string>? ExpandIPv6(string text)
    {
        int gap = text.IndexOf("::", StringComparison.Ordinal);
        List<string>? groups = ReadGroups(gap < 0 ? text : text[..gap]);
        List<string>? tail = ReadGroups(gap < 0 ? "" : text[(gap + 2)..]);
        if (groups is null || tail is null)
        {
            return null;
        }

        int missing = Groups - groups.Count - tail.Count;
        bool isValid = gap < 0 ? missing == 0 : missing > 0;
        if (!isValid)
        {
            return null;
        }

        groups.AddRange(Enumerable.Repeat("0", missing));
        groups.AddRange(tail);
        return groups;
    }

    private static List<string>? ReadGroups(string text)
    {
        List<string> groups = [];
        if (text.Length == 0)
        {
            return groups;
        }

        foreach (string part in text.Split(':'))
        {
            if (part.Contains('.', StringComparison.Ordinal))
            {
                if (!AddIPv4(part, groups))
                {
                    return null;
                }
            }
            else if (part.Length <= 4
                && ushort.TryParse(part, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ushort group))
            {
                groups.Add(group.ToString("x", CultureInfo.InvariantCulture));
            }
            else
            {
                return null;
            }
        }

        return groups;
    }

    // The last 32 bits may be written as in IPv4: ::ffff:10.0.0.1.
    private static bool AddIPv4(string text, List<string> groups)
    {
        string[] parts = text.Split('.');
        byte[] bytes = new byte[4];
        for (int i = 0; i < parts.Length; i++)
        {
            if (parts.Length != bytes.Length
                || !byte.TryParse(parts[i], NumberStyles.None, CultureInfo.InvariantCulture, out bytes[i]))
            {
                return false;
            }
        }

        groups.Add(((bytes[0] << 8) | bytes[1]).ToString("x", CultureInfo.InvariantCulture));
        groups.Add(((bytes[2] << 8) | bytes[3]).ToString("x", CultureInfo.InvariantCulture));
        return true;
    }
}
