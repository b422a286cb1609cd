using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.RegularExpressions;

#if !CLIENT
namespace RaftSim.Runtime;
#else
namespace RaftSim.Client.Tls;
#endif

/// <summary>
/// Loads certificates and keys with .NET. A file that lacks the requested item causes a <see cref="CryptographicException"/>,
/// whose message states the violated requirement.
/// </summary>
internal static partial class PemFiles
{
    private const string CertificateForm = "from -----BEGIN CERTIFICATE----- to -----END CERTIFICATE-----";

    [GeneratedRegex("-----(BEGIN|END) [A-Z ]+-----", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: -1)]
    private static partial Regex Boundary { get; }

    [GeneratedRegex("-----(BEGIN|END) ([A-Z0-9 ]*CERTIFICATE|PKCS7)-----", RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: -1)]
    private static partial Regex CertificateBoundary { get; }

    // A line of Base64 may start with two slashes, but has no hyphen.
    [GeneratedRegex(@"^[ \t]*(#|;|//)[^\r\n]*-----", RegexOptions.ExplicitCapture | RegexOptions.Multiline,
        matchTimeoutMilliseconds: -1)]
    private static partial Regex CommentedBoundary { get; }

    /// <summary>
    /// Returns the bytes of a file as characters, without the zeros. PEM is ASCII, so this is the same for a block in UTF-8 and
    /// in UTF-16. A file has both after Windows PowerShell has appended to it.
    /// </summary>
    public static string ReadText(string path) =>
        Encoding.Latin1.GetString(SizeLimitedInput.ReadAllBytes(path)).Replace("\0", "", StringComparison.Ordinal);

    /// <summary>Returns all certificates in the order of the file, at least one.</summary>
    public static X509Certificate2Collection Certificates(string path)
    {
        string text = CommentedBoundary.Replace(ReadText(path), "");
        X509Certificate2Collection certificates = [];
        try
        {
            certificates.ImportFromPem(SeparateBlocks(text));
        }
        catch (CryptographicException e)
        {
            throw new CryptographicException("must not contain a corrupt certificate; remove or replace it", e);
        }

        if (certificates.Count == 0)
        {
            throw new CryptographicException($"must contain a certificate in PEM form, {CertificateForm}");
        }

        // .NET silently skips a block that is malformed or has another label.
        return CertificateBoundary.Count(text) > 2 * certificates.Count
            ? throw new CryptographicException(
                $"must have each certificate as complete Base64 {CertificateForm}; remove or replace the one that is not")
            : certificates;
    }

    /// <summary>Returns a certificate combined with its private key.</summary>
    /// <param name="certificate">The first certificate of its file.</param>
    /// <param name="source">The name of that file.</param>
    /// <param name="keyPath">The file with the key.</param>
    public static X509Certificate2 WithKey(X509Certificate2 certificate, string source, string keyPath)
    {
        using AsymmetricAlgorithm publicKey = (AsymmetricAlgorithm?)certificate.GetRSAPublicKey()
            ?? certificate.GetECDsaPublicKey()
            ?? throw new CryptographicException(
                $"must be an RSA or ECDSA key that may sign, as .NET requires for TLS; {source} is for another kind");
        string key = SeparateBlocks(ReadText(keyPath));
        X509Certificate2 withKey;
        try
        {
            withKey = X509Certificate2.CreateFromPem(certificate.ExportCertificatePem(), key);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw new CryptographicException(KeyRule(key, source), e);
        }

        // TLS on Windows cannot use ephemeral keys.
        return OperatingSystem.IsWindows()
            ? X509CertificateLoader.LoadPkcs12(withKey.Export(X509ContentType.Pkcs12), null)
            : withKey;
    }

    // Puts each boundary on a line of its own. Otherwise .NET would skip blocks in files that were concatenated, if one lacks its
    // last line end or starts with a byte order mark.
    private static string SeparateBlocks(string text) => Boundary.Replace(text, "\n$0\n");

    // .NET has one message for all of these causes.
    private static string KeyRule(string key, string source) => key switch
    {
        _ when !key.Contains("PRIVATE KEY", StringComparison.Ordinal) => "must contain a private key in PEM form",
        _ when key.Contains("ENCRYPTED", StringComparison.Ordinal) =>
            "must not be encrypted; openssl pkey -in FILE -out NEWFILE writes it without a password",
        _ => $"must be the key of the first certificate in {source}, in PKCS #1, PKCS #8 or SEC 1",
    };
}
