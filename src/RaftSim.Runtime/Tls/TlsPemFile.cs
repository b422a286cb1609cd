using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

#if !CLIENT
namespace RaftSim.Runtime;
#else
namespace RaftSim.Client.Tls;
#endif

/// <summary>
/// A file with certificates or keys in PEM form. As in Go, text around the blocks and blocks that cannot be read are
/// skipped. A file that lacks the requested item causes a <see cref="CryptographicException"/>, whose message states the
/// violated requirement.
/// </summary>
internal sealed class TlsPemFile
{
    private const string CertificateLabel = "CERTIFICATE";
    private const string KeyLabel = "PRIVATE KEY";
    private const string Dashes = "-----";
    private const string RsaOid = "1.2.840.113549.1.1.1";
    private const string EcOid = "1.2.840.10045.2.1";

    // The first byte of every certificate, key and bundle in DER.
    private const byte Sequence = 0x30;

    private readonly Block[] _blocks;
    private readonly bool _isBinary;

    /// <summary>Reads a file.</summary>
    public TlsPemFile(string path)
    {
        byte[] bytes = SizeLimitedFile.ReadAllBytes(path);

        // PEM is ASCII. Without the zeros of UTF-16, every encoding has the same bytes for it, also in files that were joined.
        string text = Encoding.Latin1.GetString(bytes).Replace("\0", "", StringComparison.Ordinal);
        _blocks = [.. text.Split(Dashes + "BEGIN ").Skip(1).Select(BlockOf)];
        _isBinary = bytes is [Sequence, ..];
    }

    /// <summary>Returns the certificates in the order of the file, at least one.</summary>
    public X509Certificate2Collection Certificates()
    {
        X509Certificate2Collection certificates = [];
        string? hint = null;
        foreach (Block block in _blocks.Where(static block => block.Label is CertificateLabel))
        {
            try
            {
                certificates.Add(X509CertificateLoader.LoadCertificate(block.Content));
            }
            catch (CryptographicException)
            {
                hint = "; the one in it is corrupt or truncated";
            }
        }

        return certificates.Count > 0
            ? certificates
            : throw new CryptographicException($"must contain a certificate in PEM form{hint ?? ContentHint()}");
    }

    /// <summary>Returns the first certificate combined with its private key, which is in this file.</summary>
    /// <param name="certificates">The certificates.</param>
    /// <param name="source">The name of their file.</param>
    public X509Certificate2 KeyFor(X509Certificate2Collection certificates, string source)
    {
        Block[] blocks = [.. _blocks.Where(static block => block.Label.EndsWith(KeyLabel, StringComparison.Ordinal))];
        if (blocks.Length == 0)
        {
            throw new CryptographicException($"must contain a private key in PEM form{ContentHint()}");
        }

        if (certificates[0].PublicKey.Oid is { Value: not (RsaOid or EcOid) } kind)
        {
            throw new CryptographicException(
                $"must be an RSA or ECDSA key, as .NET requires for TLS; {source} is for {kind.FriendlyName ?? kind.Value}");
        }

        AsymmetricAlgorithm[] keys = [.. blocks.Select(static block => KeyOf(block.Content)).OfType<AsymmetricAlgorithm>()];
        try
        {
            return AttachKey(certificates[0], keys)
                ?? throw new CryptographicException(KeyError(blocks, keys, certificates, source));
        }
        finally
        {
            Array.ForEach(keys, static key => key.Dispose());
        }
    }

    private static string KeyError(
        Block[] blocks, AsymmetricAlgorithm[] keys, X509Certificate2Collection certificates, string source)
    {
        if (blocks.Any(static block => block.IsEncrypted))
        {
            return "must not be encrypted; openssl pkey -in FILE -out NEWFILE writes it without a password";
        }

        if (keys.Length == 0)
        {
            return $"must be an RSA or ECDSA key in PKCS #1, PKCS #8 or SEC 1; its {blocks[0].Label} is "
                + "corrupt or of another kind";
        }

        int owner = certificates.ToList().FindIndex(certificate => keys.Any(key => IsKeyOf(certificate, key)));
        return owner switch
        {
            0 => $"must be allowed to sign; the key usage of {source} lacks digitalSignature",
            > 0 => $"must be the key of the first certificate in {source}; it belongs to certificate "
                + $"{owner + 1}, so put that one first",
            _ => $"must be the key of the first certificate in {source}",
        };
    }

    private static bool IsKeyOf(X509Certificate2 certificate, AsymmetricAlgorithm key) =>
        key.ExportSubjectPublicKeyInfo().AsSpan().SequenceEqual(certificate.PublicKey.ExportSubjectPublicKeyInfo());

    private static X509Certificate2? AttachKey(X509Certificate2 certificate, AsymmetricAlgorithm[] keys)
    {
        foreach (AsymmetricAlgorithm key in keys)
        {
            try
            {
                X509Certificate2 withKey = key is RSA rsa
                    ? certificate.CopyWithPrivateKey(rsa)
                    : certificate.CopyWithPrivateKey((ECDsa)key);

                // TLS on Windows cannot use ephemeral keys.
                return OperatingSystem.IsWindows()
                    ? X509CertificateLoader.LoadPkcs12(withKey.Export(X509ContentType.Pkcs12), null)
                    : withKey;
            }
            catch (ArgumentException)
            {
                // It is the key of another certificate.
            }
        }

        return null;
    }

    // As in Go, the content decides and not the label: tools write PKCS #8 below RSA PRIVATE KEY, and the reverse.
    private static AsymmetricAlgorithm? KeyOf(byte[] content) =>
        Import(ECDsa.Create(), key => key.ImportPkcs8PrivateKey(content, out _))
        ?? Import(ECDsa.Create(), key => key.ImportECPrivateKey(content, out _))
        ?? Import(RSA.Create(), key => key.ImportPkcs8PrivateKey(content, out _))
        ?? Import(RSA.Create(), key => key.ImportRSAPrivateKey(content, out _));

    private static AsymmetricAlgorithm? Import<TKey>(TKey key, Action<TKey> import)
        where TKey : AsymmetricAlgorithm
    {
        try
        {
            import(key);
            return key;
        }
        catch (Exception e) when (e is CryptographicException or PlatformNotSupportedException)
        {
            key.Dispose();
            return null;
        }
    }

    // The text begins with the label. Lines with a colon are headers.
    private static Block BlockOf(string text)
    {
        string[] parts = text.Split(Dashes, 3);
        string label = new([.. parts[0].TakeWhile(static letter => letter is ' ' || char.IsAsciiLetterOrDigit(letter))]);
        string body = parts is [_, string whole, string end] && end.StartsWith("END ", StringComparison.Ordinal) ? whole : "";
        string base64 = string.Concat(body.Split('\r', '\n').Where(static line => !line.Contains(':', StringComparison.Ordinal)));
        byte[] content = new byte[base64.Length];
        return new(
            label,
            Convert.TryFromBase64String(base64, content, out int length) ? content[..length] : [],
            label.StartsWith("ENCRYPTED", StringComparison.Ordinal) || body.Contains(",ENCRYPTED", StringComparison.Ordinal));
    }

    private string ContentHint()
    {
        if (_blocks.Length > 0)
        {
            IEnumerable<string> labels = _blocks.Select(static block => block.Label).Distinct(StringComparer.Ordinal);
            return $"; it has only {string.Join(", ", labels.Take(3))}";
        }

        return _isBinary ? "; it is binary, such as DER or PKCS #12" : "";
    }

    // The content of a corrupt block is empty.
    private sealed record Block(string Label, byte[] Content, bool IsEncrypted);
}
