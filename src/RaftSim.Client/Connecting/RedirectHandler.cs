using System.Net;

#if CLIENT
namespace RaftSim.Client;
#else
namespace RaftSim.Grpc;
#endif

/// <summary>
/// Follows redirects as <see cref="SocketsHttpHandler"/> does, which would send the token and the body to any address. A refusal
/// is an <see cref="HttpRequestException"/> with the status of the redirect.
/// </summary>
/// <param name="inner">A handler that follows no redirects.</param>
/// <param name="configured">The addresses that the user has specified.</param>
internal sealed class RedirectHandler(HttpMessageHandler inner, Uri[] configured) : DelegatingHandler(inner)
{
    // As in Nomad's client. A loop of redirects has no pauses, and each retry runs through it again.
    private const int RedirectsMax = 10;

    /// <summary>Whether even a request without a body may go only to a configured address.</summary>
    public bool IsRestricted { get; set; }

    /// <inheritdoc/>
    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        for (int redirects = 0; ; redirects++)
        {
            HttpResponseMessage response = await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
            bool isRedirect = (int)response.StatusCode is (>= 300 and <= 303) or 307 or 308;
            if (!isRedirect || redirects == RedirectsMax
                || !Uri.TryCreate(request.RequestUri, response.Headers.Location, out Uri? target))
            {
                return response;
            }

            response.Dispose();
            Redirect(request, response.StatusCode, target);
        }
    }

    private static string OriginOf(Uri url) => url.GetComponents(UriComponents.SchemeAndServer, UriFormat.UriEscaped);

    private static bool IsSameOrigin(Uri one, Uri other) =>
        string.Equals(OriginOf(one), OriginOf(other), StringComparison.Ordinal);

    // A host's https port is rarely its http port, and its certificate proves that it is the same host.
    private static bool IsTlsUpgrade(Uri from, Uri to) =>
        (from.Scheme, to.Scheme) is ("http", "https") && string.Equals(from.Host, to.Host, StringComparison.Ordinal);

    private void Redirect(HttpRequestMessage request, HttpStatusCode status, Uri target)
    {
        // RFC 9110, section 15.4.
        if ((int)status == 303 || ((int)status < 303 && request.Method == HttpMethod.Post))
        {
            request.Method = HttpMethod.Get;
            request.Content = null;
        }

        if (BrokenRule(request, target) is { } rule)
        {
            throw new HttpRequestException($"its redirect to {OriginOf(target)} is refused: {rule}", null, status);
        }

        if (!IsSameOrigin(request.RequestUri!, target))
        {
            request.Headers.Authorization = null;
            request.Headers.ProxyAuthorization = null;
        }

        request.RequestUri = target;
    }

    private string? BrokenRule(HttpRequestMessage request, Uri target)
    {
        bool staysOnHttp = request.RequestUri!.Scheme is "http" && target.Scheme is "http";
        if (target.Scheme is not "https" && !staysOnHttp)
        {
            return "it must use https";
        }

        bool hasSecret = IsRestricted || request.Content is { Headers.ContentLength: not 0 };
        return hasSecret && !Array.Exists(configured, address => IsSameOrigin(address, target) || IsTlsUpgrade(address, target))
            ? "a token or data is sent only to a configured address"
            : null;
    }
}
