using System.Globalization;
using System.Net;
using RaftSim.Http.Go;
using RaftSim.Server;

namespace RaftSim.Http;

/// <summary>
/// Parses the target of a leadership transfer and validates it in Nomad's order. Source: Nomad HTTP API, "Transfer Leadership",
/// and the error messages of Go's net/netip.
/// </summary>
internal static class TransferTarget
{
    private const int UuidLength = 36;

    /// <summary>Reads <c>id</c> and <c>address</c>. If they are invalid, returns false and the message for status 400.</summary>
    public static bool TryRead(GoQuery query, out TransferLeadershipRequest request, out string error)
    {
        IReadOnlyList<string> ids = query.All("id");
        IReadOnlyList<string> addresses = query.All("address");
        request = new TransferLeadershipRequest(query.First("id"), query.First("address"));
        error = (ids.Count, addresses.Count) switch
        {
            (0, 0) => "must specify id or address",
            ( > 0, > 0) => "must specify either id or address",
            ( > 0, _) => Validate("id", ids, "id must be a uuid: ", ValidateUuid),
            _ => Validate("address", addresses, "address must be in IP:port format: ", ValidateAddress),
        };
        return error.Length == 0;
    }

    private static string Validate(string name, IReadOnlyList<string> values, string prefix, Func<string, string> validate)
    {
        if (values[0].Length == 0)
        {
            return $"{name} must be non-empty";
        }

        if (values.Count > 1)
        {
            return $"must specify only one {name}";
        }

        string reason = validate(values[0]);
        return reason.Length == 0 ? "" : prefix + reason;
    }

    private static string ValidateUuid(string text)
    {
        if (text.Length != UuidLength)
        {
            return "uuid string is wrong length";
        }

        return Guid.TryParseExact(text, "D", out _) ? "" : "uuid is improperly formatted";
    }

    /// <summary>Returns the validation error of an address, or an empty string if it is valid.</summary>
    internal static string ValidateAddress(string text)
    {
        int colon = text.LastIndexOf(':');
        if (colon < 0)
        {
            return "not an ip:port";
        }

        string ip = text[..colon];
        string port = text[(colon + 1)..];
        if (ip.Length == 0)
        {
            return "no IP";
        }

        if (port.Length == 0)
        {
            return "no port";
        }

        bool isBracketed = ip is ['[', .., ']'];
        string bare = isBracketed ? ip[1..^1] : ip;
        if (!ushort.TryParse(port, NumberStyles.None, CultureInfo.InvariantCulture, out _))
        {
            return $"invalid port {GoText.Quote(port)} parsing {GoText.Quote(text)}";
        }

        // Nomad rejects host names, because its servers never use them as addresses. Servers here may.
        bool isNumeric = bare.All(static c => char.IsAsciiDigit(c) || c == '.');
        if (!isNumeric && !isBracketed && Uri.CheckHostName(bare) == UriHostNameType.Dns)
        {
            return "";
        }

        bool isIPv6 = bare.Contains(':', StringComparison.Ordinal);
        string problem = isIPv6 switch
        {
            true when IPAddress.TryParse(bare, out _) => "",
            false when bare.Contains('.', StringComparison.Ordinal) => GoAddress.ValidateIPv4(bare),
            _ => "unable to parse IP",
        };
        if (problem.Length > 0)
        {
            return $"ParseAddr({GoText.Quote(bare)}): {problem}";
        }

        return (isBracketed, isIPv6) switch
        {
            (false, true) => $"invalid ip:port {GoText.Quote(text)}, IPv6 addresses must be surrounded by square brackets",
            (true, false) => $"invalid ip:port {GoText.Quote(text)}, square brackets can only be used with IPv6 addresses",
            _ => "",
        };
    }
}
