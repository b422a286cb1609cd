using System.Security.Cryptography;
using System.Text;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Tls;

/// <summary>Tests which files are accepted as certificates and keys, and what is reported about the others.</summary>
[Deterministic]
public sealed class TlsFileTests : IDisposable
{
    private const string Advice = "must not be encrypted; openssl pkey -in FILE -out NEWFILE writes it without a password";
    private const string Parameters = "-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n";

    private readonly TestAuthority _authority = new();

    public void Dispose() => _authority.Dispose();

    [Theory]
    [InlineData("bom")]
    [InlineData("crlf")]
    [InlineData("text")]
    public void Usual_forms_are_read(string form)
    {
        TlsOptions options = _authority.Issue();
        foreach (string file in (string[])[options.CertFile, options.KeyFile])
        {
            string pem = File.ReadAllText(file);
            File.WriteAllText(
                file,
                form switch { "crlf" => pem.ReplaceLineEndings("\r\n"), "text" => $"Certificate:\n    Data:\n{pem}", _ => pem },
                new UTF8Encoding(encoderShouldEmitUTF8Identifier: form is "bom"));
        }

        Assert.Empty(options.Problems());
        using TlsCertificates certificates = TlsCertificates.Open(options);
    }

    // Windows PowerShell writes and appends UTF-16, and other tools UTF-8.
    [Theory]
    [InlineData("utf-8", "utf-16")]
    [InlineData("utf-8", "utf-16BE")]
    [InlineData("utf-16", "utf-8")]
    [InlineData("utf-16BE", "utf-8")]
    [InlineData("utf-16", "utf-16BE")]
    [InlineData("utf-16", "utf-16")]
    public void Every_block_is_read_in_a_file_of_two_encodings(string first, string second) => AssertEach(["", "\uFEFF"], mark =>
    {
        using TestAuthority other = new("other authority");
        using TestAuthority intermediate = new("intermediate authority", _authority);
        TlsOptions options = intermediate.Issue();
        options.CaFile = _authority.PathOf("both.pem");
        Join(options.CaFile, other.CaFile, _authority.CaFile);
        Join(options.KeyFile, options.CertFile, options.KeyFile);
        Join(options.CertFile, options.CertFile, intermediate.CaFile);

        Assert.Empty(options.Problems());
        Assert.Equal(2, PemFiles.Certificates(options.CaFile).Count);

        void Join(string target, string one, string next) =>
            File.WriteAllBytes(target, [.. Encode(one, first), .. Encode(next, second)]);

        byte[] Encode(string file, string encoding) =>
            Encoding.GetEncoding(encoding).GetBytes(mark + File.ReadAllText(file).ReplaceLineEndings("\r\n"));
    });

    [Theory]
    [InlineData("-----END CERTIFICATE-----", "")]
    [InlineData("-----BEGIN CERTIFICATE-----", "")]
    [InlineData("\nMII", "\nM?I")]
    [InlineData("CERTIFICATE", "TRUSTED CERTIFICATE")]
    [InlineData("CERTIFICATE", "PKCS7")]
    public void A_certificate_that_cannot_be_read_is_not_skipped(string text, string replacement)
    {
        TlsOptions options = _authority.Issue();
        string good = File.ReadAllText(options.CaFile);
        string bad = good.Replace(text, replacement, StringComparison.Ordinal);
        AssertEach([good + bad, bad + good], content =>
        {
            File.WriteAllText(options.CaFile, content);
            Assert.Equal(
                [
                    $"CaFile \"{options.CaFile}\": must have each certificate as complete Base64 "
                    + "from -----BEGIN CERTIFICATE----- to -----END CERTIFICATE-----; remove or replace the one that is not",
                ],
                options.Problems());
        });
    }

    [Theory]
    [InlineData("# ")]
    [InlineData("#\t")]
    [InlineData("; ")]
    [InlineData(" // ")]
    public void Comments_and_blocks_without_a_certificate_are_ignored(string marker)
    {
        TlsOptions options = _authority.Issue();
        string[] commentedOut =
        [
            .. File.ReadAllLines(options.CertFile).Append("Each CA starts with -----BEGIN CERTIFICATE-----.")
                .Select(line => marker + line),
        ];
        File.AppendAllLines(
            options.CaFile,
            [.. commentedOut, PemEncoding.WriteString("CERTIFICATE REQUEST", [1]), PemEncoding.WriteString("X509 CRL", [1])]);

        Assert.Empty(options.Problems());
        Assert.Single(PemFiles.Certificates(options.CaFile));
    }

    [Theory]
    [InlineData("PRIVATE KEY", null)]
    [InlineData("EC PRIVATE KEY", null)]
    [InlineData("ENCRYPTED PRIVATE KEY", Advice)]
    [InlineData("Proc-Type: 4,ENCRYPTED", Advice)]
    public void Each_kind_of_key_is_accepted_or_refused_as_documented(string kind, string? rule)
    {
        TlsOptions options = _authority.Issue();
        using ECDsa key = ECDsa.Create();
        key.ImportFromPem(File.ReadAllText(options.KeyFile));
        File.WriteAllText(options.KeyFile, kind switch
        {
            "EC PRIVATE KEY" => Parameters + key.ExportECPrivateKeyPem(),
            "ENCRYPTED PRIVATE KEY" => key.ExportEncryptedPkcs8PrivateKeyPem(
                "secret", new PbeParameters(PbeEncryptionAlgorithm.Aes128Cbc, HashAlgorithmName.SHA256, 2_048)),
            "Proc-Type: 4,ENCRYPTED" =>
                "-----BEGIN EC PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\n\nAAAA\n-----END EC PRIVATE KEY-----\n",
            _ => key.ExportPkcs8PrivateKeyPem(),
        });
        Assert.Equal(rule is null ? [] : [$"KeyFile \"{options.KeyFile}\": {rule}"], options.Problems());
    }

    [Fact]
    public void Intermediate_authority_belongs_in_the_file()
    {
        using TestAuthority intermediate = new("intermediate authority", _authority);
        TlsOptions options = intermediate.Issue();
        options.CaFile = _authority.CaFile;
        Assert.Equal(
            [
                $"CertFile \"{options.CertFile}\": must be signed by a CA in {_authority.CaFile}, and contain all "
                + "intermediate certificates",
            ],
            options.Problems());
        File.AppendAllText(options.CertFile, File.ReadAllText(intermediate.CaFile));
        Assert.Empty(options.Problems());
    }

    [Fact]
    public void Invalid_files_are_reported()
    {
        TlsOptions good = _authority.Issue();
        File.WriteAllText(_authority.PathOf("empty.pem"), "");
        string empty = _authority.PathOf("empty.pem");
        string none = _authority.PathOf("none.pem");
        string other = _authority.Issue().KeyFile;
        string client = _authority.Issue("client.global.nomad").CertFile;
        Check(new() { CertFile = good.CertFile, KeyFile = good.KeyFile }, "CaFile \"\": must be given with the certificate, ");
        Check(new() { CaFile = good.CaFile, KeyFile = good.KeyFile }, "CertFile \"\": must be given with the other files");
        Check(With(cert: none), $"CertFile \"{none}\": must be a file that can be read: ");
        Check(With(cert: empty), $"CertFile \"{empty}\": must contain a certificate in PEM form");
        Check(With(key: empty), $"KeyFile \"{empty}\": must contain a private key in PEM form");
        Check(With(key: other), $"KeyFile \"{other}\": must be the key of the first certificate in {good.CertFile}");
        Check(With(ca: good.KeyFile), $"CaFile \"{good.KeyFile}\": must contain a certificate in PEM form");
        Check(
            With(cert: client, key: client.Replace(".pem", "-key.pem", StringComparison.Ordinal)),
            $"CertFile \"{client}\": must be a certificate for server.global.nomad");
        TlsOptions onlyServer = _authority.Issue(isForClients: false);
        Check(onlyServer, $"CertFile \"{onlyServer.CertFile}\": must be for server and client authentication");
        Check(new() { RpcUpgradeMode = true }, "RpcUpgradeMode \"true\": must be false when TLS between servers is off");
        Check(new() { VerifyHttpsClient = true }, "VerifyHttpsClient \"true\": must be false when TLS for the HTTP API is off");

        TlsOptions With(string? ca = null, string? cert = null, string? key = null) =>
            new() { CaFile = ca ?? good.CaFile, CertFile = cert ?? good.CertFile, KeyFile = key ?? good.KeyFile };

        static void Check(TlsOptions options, string line) =>
            Assert.StartsWith(line, Assert.Single(options.Problems()), StringComparison.Ordinal);
    }

    [Fact]
    public void Https_alone_needs_no_authority()
    {
        TlsOptions options = _authority.Issue("www.example.org", isForClients: false);
        options.CaFile = "";
        options.Rpc = false;
        Assert.Empty(options.Problems());
    }
}
