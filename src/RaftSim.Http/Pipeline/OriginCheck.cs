using System.Net;
using System.Net.NetworkInformation;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using RaftSim.Http.Access;
using RaftSim.Runtime;

namespace RaftSim.Http;

/// <summary>
/// Rejects cross-origin browser requests (CSRF protection). Otherwise, any page that an operator visits could transfer
/// leadership. A page cannot remove or forge the headers that this class reads. Source: Fetch standard, "Origin" and
/// "Sec-Fetch-Site".
/// </summary>
internal sealed class OriginCheck
{
    private const string FetchSite = "Sec-Fetch-Site";

    private readonly HashSet<string> _origins;
    private readonly HashSet<string> _hosts = new(StringComparer.OrdinalIgnoreCase) { "localhost" };

    /// <summary>Creates a check that allows the configured origins.</summary>
    public OriginCheck(OperatorApiOptions options)
    {
        _origins = new(options.AllowedOrigins, StringComparer.OrdinalIgnoreCase);
        _hosts.UnionWith(_origins.Where(origin => origin is not "*").Select(origin => new Uri(origin).Host));
        string machine = Dns.GetHostName();
        _hosts.Add(machine);
        _hosts.Add($"{machine}.{IPGlobalProperties.GetIPGlobalProperties().DomainName}");
    }

    /// <summary>
    /// Returns the response to a rejected request or a CORS preflight, or <see langword="null"/> if the request may continue.
    /// Sets the CORS headers for allowed origins.
    /// </summary>
    public ApiResult? Check(HttpContext context, IOperator server)
    {
        HttpRequest request = context.Request;
        if (!IsFromBrowser(request.Headers))
        {
            return null;
        }

        string origin = request.Headers.Origin.ToString();
        if (_origins.Contains("*"))
        {
            return origin.Length > 0 ? AllowCors(context, origin) : null;
        }

        // A page can point its own host name at this server (DNS rebinding). Its origin then matches, but the name does
        // not belong to this server.
        if (!IsOwnHost(request.Host.Host, server) && !IsInCertificate(context))
        {
            return Forbidden($"host {UserText.Quote(request.Host.Host)} is not an address or name of this server");
        }

        if (_origins.Contains(origin))
        {
            return AllowCors(context, origin);
        }

        return IsSameOrigin(request, origin)
            ? null
            : Forbidden(origin.Length > 0
                ? $"origin {UserText.Quote(origin)} is not allowed to use this API"
                : "pages of other origins are not allowed to use this API");
    }

    // Sec-Fetch-Site alone is not enough, because browsers omit it for plain HTTP, and GET requests have no Origin.
    // Node sends "Accept-Language: *", which no browser does.
    private static bool IsFromBrowser(IHeaderDictionary headers) =>
        headers.Origin.Count > 0
        || headers.Referer.Count > 0
        || headers.ContainsKey(FetchSite)
        || (headers.AcceptLanguage.Count > 0 && headers.AcceptLanguage.Any(static languages => languages is not "*"))
        || headers.UserAgent.ToString().StartsWith("Mozilla/", StringComparison.Ordinal);

    private static bool IsSameOrigin(HttpRequest request, string origin)
    {
        IHeaderDictionary headers = request.Headers;
        string site = headers[FetchSite].ToString();
        if (site is "same-origin" or "none")
        {
            return true;
        }

        if (origin.Length > 0)
        {
            // The scheme is not compared, because a proxy may have terminated TLS.
            return Uri.TryCreate(origin, UriKind.Absolute, out Uri? uri)
                && string.Equals(uri.Authority, request.Host.Value, StringComparison.OrdinalIgnoreCase);
        }

        // Another page may contain a link to this server, but may not embed an image, a script or a frame from it.
        return site.Length == 0
            || (headers["Sec-Fetch-Mode"].ToString() is "navigate" && headers["Sec-Fetch-Dest"].ToString() is "document");
    }

    // An IP address cannot be rebound. With port forwarding, it may also differ from all addresses of this machine.
    private bool IsOwnHost(string host, IOperator server) =>
        IPAddress.TryParse(host.Trim('[', ']'), out _)
        || _hosts.Contains(host)
        || string.Equals(host, server.Name, StringComparison.OrdinalIgnoreCase)
        || (server is ServerHost { Address.Value: { } address }
            && address.StartsWith($"{host}:", StringComparison.OrdinalIgnoreCase));

    // Uses this connection's certificate, which covers renewed certificates and those of an application's own web server.
    private static bool IsInCertificate(HttpContext context) =>
        context.Features.Get<ISslStreamFeature>()?.SslStream.LocalCertificate is X509Certificate2 certificate
        && Uri.CheckHostName(context.Request.Host.Host) == UriHostNameType.Dns
        && certificate.MatchesHostname(context.Request.Host.Host, allowWildcards: true, allowCommonName: false);

    private static ApiResult? AllowCors(HttpContext context, string origin)
    {
        HttpRequest request = context.Request;
        IHeaderDictionary headers = context.Response.Headers;
        headers.AccessControlAllowOrigin = origin;
        headers.Append("Vary", "Origin");
        if (!HttpMethods.IsOptions(request.Method) || request.Headers.AccessControlRequestMethod.Count == 0)
        {
            return null;
        }

        headers.AccessControlAllowMethods = "GET, PUT, POST, DELETE";
        headers.AccessControlAllowHeaders = request.Headers.AccessControlRequestHeaders;
        return ApiResult.Empty(StatusCodes.Status204NoContent);
    }

    private static ApiResult Forbidden(string reason) => ApiResult.Error(
        StatusCodes.Status403Forbidden,
        $"{reason}; if you trust the page, add its origin to --http-allowed-origins or OperatorApiOptions.AllowedOrigins");
}
