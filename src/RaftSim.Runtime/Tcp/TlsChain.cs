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
/// <param name="From">The start of its validity period (NotBefore).</param>
/// <param name="To">The end of its validity period (NotAfter).</param>
/// <param name="Uses">Its extended key usages; empty if it allows all.</param>
/// <param name="Faults">The chain errors that the platform reports, except for the validity period.</param>
internal sealed record TlsLink(
    string Subject, DateTimeOffset From, DateTimeOffset To, IReadOnlyList<string> Uses, X509ChainStatusFlags Faults)
{
    private const string AnyUse = "2.5.29.37.0";

    /// <summary>Describes a certificate.</summary>
    public static TlsLink Of(X509Certificate2 certificate, X509ChainStatusFlags faults = X509ChainStatusFlags.NoError)
    {
        string[] uses = [.. certificate.Extensions.OfType<X509EnhancedKeyUsageExtension>()
            .SelectMany(static uses => uses.EnhancedKeyUsages.Cast<Oid>()).Select(static use => use.Value ?? "")];
        uses = uses.Contains(AnyUse) ? [] : uses;
        return new(certificate.Subject, new(certificate.NotBefore), new(certificate.NotAfter), uses, faults);
    }
}

/// <summary>
/// A certificate chain from a leaf to a trusted CA. Each check returns an error message, or <see langword="null"/> if it
/// passes.
/// </summary>
/// <param name="links">The certificates, leaf first.</param>
internal sealed class TlsChain(IReadOnlyList<TlsLink> links)
{
    /// <summary>The extended key usage of a certificate for servers.</summary>
    public const string ServerAuthentication = "1.3.6.1.5.5.7.3.1";

    /// <summary>The extended key usage of a certificate for clients.</summary>
    public const string ClientAuthentication = "1.3.6.1.5.5.7.3.2";

    private const X509ChainStatusFlags NameFaults = X509ChainStatusFlags.HasExcludedNameConstraint
        | X509ChainStatusFlags.HasNotPermittedNameConstraint | X509ChainStatusFlags.InvalidNameConstraints;

    /// <summary>The certificate that expires first.</summary>
    public TlsLink Shortest => links.MinBy(static link => link.To)!;

    /// <summary>From when all certificates are valid.</summary>
    public DateTimeOffset ValidFrom => links.Max(static link => link.From);

    /// <summary>Whether a signature is invalid, meaning that the CA merely has the same name as the real issuer.</summary>
    public bool IsForged => links.Any(static link => link.Faults.HasFlag(X509ChainStatusFlags.NotSignatureValid));

    /// <summary>Formats a time for messages about certificates.</summary>
    public static string Text(DateTimeOffset time) =>
        time.ToUniversalTime().ToString("yyyy-MM-dd HH:mm 'UTC'", CultureInfo.InvariantCulture);

    /// <summary>Checks the signatures, and the CAs' basic and name constraints.</summary>
    public string? WhyBroken() => First(static link => link.Faults switch
    {
        X509ChainStatusFlags.NoError => null,
        _ when link.Faults.HasFlag(X509ChainStatusFlags.InvalidBasicConstraints) =>
            "may not sign the certificates below it (basic constraints, key usage)",
        _ when (link.Faults & NameFaults) != X509ChainStatusFlags.NoError => "has a name that its CA does not permit",
        _ => $"is not valid: {link.Faults}",
    });

    /// <summary>Checks that all certificates allow an extended key usage: a CA constrains the certificates below it.</summary>
    /// <param name="use"><see cref="ServerAuthentication"/> or <see cref="ClientAuthentication"/>.</param>
    public string? WhyNotFor(string use) => First(link =>
        link.Uses.Count == 0 || link.Uses.Contains(use, StringComparer.Ordinal)
            ? null
            : $"does not allow {(use is ServerAuthentication ? "server" : "client")} authentication");

    /// <summary>Checks that all certificates are valid at a time.</summary>
    public string? WhyNotAt(DateTimeOffset now) =>
        First(link => link.To < now ? $"expired at {Text(link.To)}" : null)
        ?? First(link => link.From > now ? $"is valid only from {Text(link.From)}" : null);

    private string? First(Func<TlsLink, string?> objection) => links
        .Select((link, position) => objection(link) is { } text
            ? $"{(position == 0 ? "its certificate" : $"its CA {link.Subject}")} {text}"
            : null)
        .FirstOrDefault(static text => text is not null);
}
