namespace RaftSim.Cli.Hosting;

/// <summary>
/// Reads the headers of the export. The SDK does not get them, because it throws on some lists, and splits a value at an encoded
/// comma. Source: OpenTelemetry's specification, "Specifying headers via environment variables".
/// </summary>
internal static class OtlpHeaders
{
    private const string General = OtelVariables.GeneralPrefix + "HEADERS";
    private const string ForMetrics = OtelVariables.MetricsPrefix + "HEADERS";

    /// <summary>
    /// Removes the variables of the headers, and returns the headers. Throws <see cref="UsageException"/> for malformed ones,
    /// because the export is of no use without the credentials that they usually hold. No message quotes a part of the list.
    /// </summary>
    public static Dictionary<string, string> Take(Dictionary<string, string?> variables)
    {
        string variable = variables.ContainsKey(ForMetrics) ? ForMetrics : General;
        string list = (variables.GetValueOrDefault(variable) ?? "").TrimEnd(',', ' ', '\t', '\r', '\n');
        variables.Remove(General);
        variables.Remove(ForMetrics);
        Dictionary<string, string> headers = new(StringComparer.OrdinalIgnoreCase);
        foreach (string pair in list.Length > 0 ? list.Split(',') : [])
        {
            string[] parts = Array.ConvertAll(pair.Split('=', 2), static part => Uri.UnescapeDataString(part).Trim());
            if (IsSetByExporter(parts[0]))
            {
                throw new UsageException(
                    $"{variable}: must not have User-Agent, TE, Transfer-Encoding, Content-* or grpc-*, which the exporter sets");
            }

            if (parts is not [string name, string value] || !IsHeader(name, value))
            {
                throw new UsageException($"{variable}: must be HTTP headers in ASCII, such as api-key=KEY,team=a");
            }

            if (!headers.TryAdd(name, value))
            {
                throw new UsageException($"{variable}: must have each header only once; write a comma in a value as %2C");
            }
        }

        return headers;
    }

    private static bool IsSetByExporter(string name) => name.ToUpperInvariant().Split('-')
        is ["USER", "AGENT"] or ["TE"] or ["TRANSFER", "ENCODING"] or ["CONTENT" or "GRPC", _, ..];

    private static bool IsHeader(string name, string value)
    {
        using HttpRequestMessage request = new();
        return !value.AsSpan().ContainsAnyExceptInRange(' ', '~') && request.Headers.TryAddWithoutValidation(name, value);
    }
}
