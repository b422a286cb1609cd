using System.Globalization;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

#if !CLIENT
namespace RaftSim.Runtime;
#else
namespace RaftSim.Client.Tls;
#endif

/// <summary>A certificate of a chain, reduced to the fields that validation needs.</summary>
/// <param name="Subject">Its subject.</param>
/// <param name="NotBefore">The start of its validity period (NotBefore).</param>
/// <param name="NotAfter">The end of its validity period (NotAfter).</param>
/// <param name="Usages">Its extended key usages; empty if it allows all.</param>
/// <param name="Errors">The chain errors that the platform reports, except for the validity period.</param>
internal sealed record TlsCertInfo(
    string Subject, DateTimeOffset NotBefore, DateTimeOffset NotAfter, IReadOnlyList<string> Usages, X509ChainStatusFlags Errors)
{
    private const string AnyUsage = "2.5.29.37.0";

    /// <summary>Describes a certificate.</summary>
    public static TlsCertInfo Of(X509Certificate2 certificate, X509ChainStatusFlags errors = X509ChainStatusFlags.NoError)
    {
        string[] usages = [.. certificate.Extensions.OfType<X509EnhancedKeyUsageExtension>()
            .SelectMany(static usages => usages.EnhancedKeyUsages.Cast<Oid>()).Select(static usage => usage.Value ?? "")];
        if (usages.Contains(AnyUsage))
        {
            usages = [];
        }

        return new(certificate.Subject, new(certificate.NotBefore), new(certificate.NotAfter), usages, errors);
    }
}

/// <summary>
/// A certificate chain from a leaf to a trusted CA. Each check returns an error message, or <see langword="null"/> if it
/// passes.
/// </summary>
/// <param name="links">The certificates, leaf first.</param>
internal sealed class TlsChain(IReadOnlyList<TlsCertInfo> links)
{
    /// <summary>The extended key usage of a certificate for servers.</summary>
    public const string ServerAuthentication = "1.3.6.1.5.5.7.3.1";

    /// <summary>The extended key usage of a certificate for clients.</summary>
    public const string ClientAuthentication = "1.3.6.1.5.5.7.3.2";

    private const X509ChainStatusFlags NameErrors = X509ChainStatusFlags.HasExcludedNameConstraint
        | X509ChainStatusFlags.HasNotPermittedNameConstraint | X509ChainStatusFlags.InvalidNameConstraints;

    /// <summary>The certificate that expires first.</summary>
    public TlsCertInfo FirstToExpire => links.MinBy(static link => link.NotAfter)!;

    /// <summary>From when all certificates are valid.</summary>
    public DateTimeOffset ValidFrom => links.Max(static link => link.NotBefore);

    /// <summary>Whether a signature is invalid, meaning that the CA merely has the same name as the real issuer.</summary>
    public bool HasBadSignature => links.Any(static link => link.Errors.HasFlag(X509ChainStatusFlags.NotSignatureValid));

    /// <summary>Formats a time for messages about certificates.</summary>
    public static string FormatTime(DateTimeOffset time) =>
        time.ToUniversalTime().ToString("yyyy-MM-dd HH:mm 'UTC'", CultureInfo.InvariantCulture);

    /// <summary>Checks the signatures, and the CAs' basic and name constraints.</summary>
    public string? ChainError() => First(static link => link.Errors switch
    {
        X509ChainStatusFlags.NoError => null,
        _ when link.Errors.HasFlag(X509ChainStatusFlags.InvalidBasicConstraints) =>
            "may not sign the certificates below it (basic constraints, key usage)",
        _ when (link.Errors & NameErrors) != X509ChainStatusFlags.NoError => "has a name that its CA does not permit",
        _ => $"is not valid: {link.Errors}",
    });

    /// <summary>Checks that all certificates allow an extended key usage: a CA constrains the certificates below it.</summary>
    /// <param name="usage"><see cref="ServerAuthentication"/> or <see cref="ClientAuthentication"/>.</param>
    public string? UsageError(string usage)
    {
        string side = usage is ServerAuthentication ? "server" : "client";
        return First(link => AllowsUsage(link) ? null : $"does not allow {side} authentication");

        bool AllowsUsage(TlsCertInfo link) => link.Usages.Count == 0 || link.Usages.Contains(usage, StringComparer.Ordinal);
    }

    /// <summary>Checks that all certificates are valid at a time.</summary>
    public string? ValidityError(DateTimeOffset now) =>
        First(link => link.NotAfter < now ? $"expired at {FormatTime(link.NotAfter)}" : null)
        ?? First(link => link.NotBefore > now ? $"is valid only from {FormatTime(link.NotBefore)}" : null);

    private string? First(Func<TlsCertInfo, string?> check)
    {
        for (int i = 0; i < links.Count; i++)
        {
            if (check(links[i]) is { } error)
            {
                return i == 0 ? $"its certificate {error}" : $"its CA {links[i].Subject} {error}";
            }
        }
        return null;
    }
}
