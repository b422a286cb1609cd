using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using RaftSim.Client;
using RaftSim.Runtime;

namespace RaftSim.Cli.Certificates;

/// <summary>A certificate with its private key, both as PEM.</summary>
internal sealed record CertificatePair(string Certificate, string Key);

/// <summary>Issues certificates with the same subject names as Nomad's <c>tls</c> commands.</summary>
internal sealed class CertificateAuthority(X509Certificate2 certificate) : IDisposable
{
    private const int SerialBytes = 16;

    // Certificates are backdated by this much, because other machines' clocks may be behind.
    private static readonly TimeSpan _clockSkew = TimeSpan.FromMinutes(10);

    /// <summary>Creates a self-signed CA.</summary>
    public static CertificatePair Create(string name, int days, DateTimeOffset now)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new(NameOf(name), key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, critical: true));
        request.CertificateExtensions.Add(
            new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, critical: true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        using X509Certificate2 certificate = request.CreateSelfSigned(now - _clockSkew, now.AddDays(days));
        return Pair(certificate, key);
    }

    /// <summary>Loads a CA from the certificate and key files that two options specify.</summary>
    public static CertificateAuthority Open(SourcedValue certificate, SourcedValue key, string directory)
    {
        X509Certificate2Collection all = PemOptions.Certificates(certificate, directory);
        bool canSign = all[0].Extensions.OfType<X509BasicConstraintsExtension>().Any(static one => one.CertificateAuthority)
            && all[0].Extensions.OfType<X509KeyUsageExtension>()
                .All(static one => one.KeyUsages.HasFlag(X509KeyUsageFlags.KeyCertSign));
        return canSign
            ? new(PemOptions.KeyFor(all, certificate, key, directory))
            : throw new UsageException(
                $"{certificate.Source} {certificate.Value}: must be a certificate authority; {all[0].Subject} "
                + "may not sign certificates");
    }

    /// <summary>Issues a certificate signed by this CA. It expires no later than the CA certificate.</summary>
    /// <param name="role">The first label of the subject name: <c>server</c>, <c>client</c> or <c>cli</c>.</param>
    /// <param name="region">The second label.</param>
    /// <param name="names">Additional DNS names.</param>
    /// <param name="addresses">IP addresses.</param>
    /// <param name="days">The validity period in days.</param>
    /// <param name="now">The time from which it is valid.</param>
    public CertificatePair Issue(
        string role, string region, IEnumerable<string> names, IEnumerable<IPAddress> addresses, int days, DateTimeOffset now)
    {
        string name = $"{role}.{region}.nomad";
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new(NameOf(name), key, HashAlgorithmName.SHA256);
        SubjectAlternativeNameBuilder alternatives = new();
        foreach (string one in names.Prepend("localhost").Prepend(name).Distinct(StringComparer.OrdinalIgnoreCase))
        {
            alternatives.AddDnsName(one);
        }

        foreach (IPAddress one in addresses.Prepend(IPAddress.Loopback).Distinct())
        {
            alternatives.AddIpAddress(one);
        }

        request.CertificateExtensions.Add(alternatives.Build());
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(false, false, 0, critical: true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, critical: true));
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension(
            [new Oid(TlsChain.ServerAuthentication), new Oid(TlsChain.ClientAuthentication)], critical: false));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        if (certificate.Extensions.OfType<X509SubjectKeyIdentifierExtension>().FirstOrDefault() is { } identifier)
        {
            request.CertificateExtensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromSubjectKeyIdentifier(identifier));
        }

        DateTimeOffset requestedEnd = now.AddDays(days);
        DateTimeOffset caNotAfter = new(certificate.NotAfter);
        DateTimeOffset from = now - _clockSkew;
        DateTimeOffset caNotBefore = new(certificate.NotBefore);
        if (caNotAfter <= now || caNotBefore >= requestedEnd)
        {
            throw new UsageException(
                $"the CA {certificate.Subject} is valid only from {TlsChain.FormatTime(caNotBefore)} to "
                    + $"{TlsChain.FormatTime(caNotAfter)}");
        }

        // The CA's key may use a different algorithm than the new key.
        using RSA? rsa = certificate.GetRSAPrivateKey();
        using ECDsa? ecdsa = certificate.GetECDsaPrivateKey();
        using X509Certificate2 issued = request.Create(
            certificate.SubjectName,
            rsa is null
                ? X509SignatureGenerator.CreateForECDsa(ecdsa!)
                : X509SignatureGenerator.CreateForRSA(rsa, RSASignaturePadding.Pkcs1),
            from > caNotBefore ? from : caNotBefore,
            requestedEnd < caNotAfter ? requestedEnd : caNotAfter,
            RandomNumberGenerator.GetBytes(SerialBytes));
        return Pair(issued, key);
    }

    /// <inheritdoc/>
    public void Dispose() => certificate.Dispose();

    private static X500DistinguishedName NameOf(string name)
    {
        X500DistinguishedNameBuilder builder = new();
        builder.AddCommonName(name);
        return builder.Build();
    }

    private static CertificatePair Pair(X509Certificate2 certificate, ECDsa key) =>
        new(certificate.ExportCertificatePem() + "\n", key.ExportPkcs8PrivateKeyPem() + "\n");
}
