using System.Security.Cryptography.X509Certificates;

#if !CLIENT
namespace RaftSim.Runtime;
#else
namespace RaftSim.Client.Tls;
#endif

/// <summary>
/// The trust anchors (CAs) of a server or a client. As in Go, any of them can terminate a chain, even an intermediate CA or the
/// leaf itself. The platform alone would require a root.
/// </summary>
/// <param name="anchors">The certificates.</param>
/// <param name="source">The name of their file or directory.</param>
internal sealed class TlsTrust(X509Certificate2Collection anchors, string source)
{
    /// <summary>Returns a chain policy with no trusted roots and no network access.</summary>
    public static X509ChainPolicy NewPolicy() => new()
    {
        TrustMode = X509ChainTrustMode.CustomRootTrust,
        RevocationMode = X509RevocationMode.NoCheck,

        // An untrusted certificate can name any URL for downloading its issuer.
        DisableCertificateDownloads = true,
    };

    /// <summary>Returns why a certificate does not match a host; <see langword="null"/> if it does.</summary>
    /// <param name="certificate">The certificate.</param>
    /// <param name="host">A name or an IP address.</param>
    /// <param name="allowCommonName">Whether the subject counts in a certificate without alternative names.</param>
    public static string? HostnameError(X509Certificate2 certificate, string host, bool allowCommonName = false)
    {
        if (certificate.MatchesHostname(host, allowWildcards: true, allowCommonName))
        {
            return null;
        }

        string[] names = [.. certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>()
            .SelectMany(static names => names.EnumerateDnsNames())];
        return names.Length > 0
            ? $"its certificate is for {string.Join(", ", names)}, not for {host}"
            : $"its certificate, {certificate.Subject}, has no subject alternative name {host}";
    }

    /// <summary>
    /// Returns why no chain can be built if a certificate has the same subject as its issuer; otherwise <see langword="null"/>.
    /// </summary>
    /// <param name="certificate">A certificate that is not trusted.</param>
    /// <param name="others">The other certificates of its chain.</param>
    public static string? SameSubjectError(X509Certificate2 certificate, X509Certificate2Collection others)
    {
        if (IsMistakenForSelfSigned(certificate))
        {
            return $"its certificate {Cause(certificate)}; issue it again with another subject";
        }

        return others.FirstOrDefault(IsMistakenForSelfSigned) is { } authority
            ? $"its CA {Cause(authority)}; issue that CA again with another subject, and then the certificates below it"
            : null;

        static string Cause(X509Certificate2 one) =>
            $"has the same subject as its issuer, {one.Issuer}, and so counts as self-signed";
    }

    /// <summary>Returns why the peer's certificate is not accepted; <see langword="null"/> if it is.</summary>
    /// <param name="certificate">The peer's certificate.</param>
    /// <param name="others">The other certificates that it has sent.</param>
    /// <param name="usage">The extended key usage that they must allow.</param>
    /// <param name="now">The time.</param>
    public string? TrustError(X509Certificate2 certificate, X509Certificate2Collection others, string usage, DateTimeOffset now)
    {
        string?[] reasons =
            [.. ChainsOf(certificate, others)
                .Select(chain => chain.ChainError() ?? chain.ValidityError(now) ?? chain.UsageError(usage))];
        return reasons.Contains(null)
            ? null
            : reasons.FirstOrDefault()
                ?? SameSubjectError(certificate, others)
                ?? $"its certificate is not signed by a CA in {source}";
    }

    /// <summary>Returns a chain to each CA that has signed a certificate, directly or through intermediates.</summary>
    public IEnumerable<TlsChain> ChainsOf(X509Certificate2 certificate, X509Certificate2Collection others) => anchors
        .Where(anchor => AreSame(anchor, certificate) || IsIssuerOfAny(anchor, others.Append(certificate)))
        .Select(anchor => ChainTo(anchor, certificate, others))
        .OfType<TlsChain>()
        .Where(static chain => !chain.HasBadSignature);

    private static TlsChain? ChainTo(X509Certificate2 anchor, X509Certificate2 certificate, X509Certificate2Collection others)
    {
        if (AreSame(anchor, certificate))
        {
            return new([TlsCertInfo.Of(certificate)]);
        }

        using X509Chain chain = new() { ChainPolicy = NewPolicy() };
        chain.ChainPolicy.CustomTrustStore.Add(anchor);
        chain.ChainPolicy.ExtraStore.Add(anchor);

        // A reissued certificate of the CA, or a certificate above it, must not replace it in the chain or add errors.
        chain.ChainPolicy.ExtraStore.AddRange(others.Where(one => !HasSameKey(one, anchor) && !IsAbove(one, anchor)).ToArray());
        _ = chain.Build(certificate);
        X509ChainElement[] elements = [.. chain.ChainElements];
        int end = Array.FindIndex(elements, element => AreSame(element.Certificate, anchor));
        TlsCertInfo[] links =
            [.. elements[..(end + 1)].Select(static element => TlsCertInfo.Of(element.Certificate, ErrorsOf(element)))];
        Array.ForEach(elements, static element => element.Certificate.Dispose());
        return end < 0 ? null : new(links);
    }

    // OpenSSL ends a chain at a certificate whose subject is its issuer, unless its key identifiers differ. It then checks the
    // signature with the certificate's own key.
    private static bool IsMistakenForSelfSigned(X509Certificate2 certificate)
    {
        if (!AreSame(certificate.Subject, certificate.Issuer))
        {
            return false;
        }

        using X509Chain chain = new() { ChainPolicy = NewPolicy() };
        _ = chain.Build(certificate);
        X509ChainElement[] elements = [.. chain.ChainElements];
        bool isMistaken = elements is [var only] && ErrorsOf(only).HasFlag(X509ChainStatusFlags.NotSignatureValid);
        Array.ForEach(elements, static element => element.Certificate.Dispose());
        return isMistaken;
    }

    // The chain is known to reach a trust anchor. The platform does not check the validity period of a non-root anchor, so
    // TlsChain does.
    private static X509ChainStatusFlags ErrorsOf(X509ChainElement element) =>
        element.ChainElementStatus.Aggregate(X509ChainStatusFlags.NoError, static (all, one) => all | one.Status)
        & ~(X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot | X509ChainStatusFlags.NotTimeValid);

    private static bool IsIssuerOfAny(X509Certificate2 anchor, IEnumerable<X509Certificate2> certificates) =>
        certificates.Any(one => AreSame(one.Issuer, anchor.Subject));

    private static bool HasSameKey(X509Certificate2 one, X509Certificate2 anchor) =>
        one.GetPublicKey().SequenceEqual(anchor.GetPublicKey());

    private static bool IsAbove(X509Certificate2 one, X509Certificate2 anchor) =>
        AreSame(one.Subject, anchor.Issuer) && !AreSame(one.Subject, anchor.Subject);

    private static bool AreSame(string name, string other) => string.Equals(name, other, StringComparison.OrdinalIgnoreCase);

    private static bool AreSame(X509Certificate2 one, X509Certificate2 other) =>
        one.RawDataMemory.Span.SequenceEqual(other.RawDataMemory.Span);
}
