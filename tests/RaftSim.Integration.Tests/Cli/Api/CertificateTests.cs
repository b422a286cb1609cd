using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests commands that reach a server through a TLS proxy.</summary>
[TestGroup(TestGroup.Bursty)]
public sealed class CertificateTests : IDisposable
{
    private static readonly string[] _command = ["operator", "autopilot", "get-config", "-json"];

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Client_and_server_know_each_other_by_certificates()
    {
        using X509Certificate2 server = Certify("server");
        using X509Certificate2 client = Certify("client");
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseKestrelHttpsConfiguration().ConfigureKestrel(kestrel => kestrel.Listen(
            IPAddress.Loopback, 0, listen => listen.UseHttps(server, https =>
            {
                https.ClientCertificateMode = ClientCertificateMode.RequireCertificate;
                https.AllowAnyClientCertificate();
            })));
        await using WebApplication proxy = builder.Build();
        proxy.Run(static request => request.Response.WriteAsync(SettingsFor(request.Connection.ClientCertificate!.Subject)));
        await proxy.StartAsync();
        string[] command = [.. _command, "-address", proxy.Urls.Single(), "-client-cert=client.pem", "-client-key=client.key"];

        (string output, _) = await InProcess.EndAsync(0, _directory.Path, null, [.. command, "-ca-cert=server.pem"]);
        Assert.Equal(SettingsFor("CN=client") + "\n", output);

        Assert.Contains(
            " cannot be reached: TLS failed: its certificate is not signed by a CA in client.pem",
            await InProcess.FailAsync(_directory.Path, null, [.. command, "-ca-cert=client.pem"]), StringComparison.Ordinal);
    }

    // Nothing writes to the named pipe, so a command that read it would never end.
    [TheoryOn(Systems.Linux)]
    [InlineData("NOMAD_CACERT=server.pem SSL_CERT_FILE=pipe")]
    [InlineData("NOMAD_CACERT= SSL_CERT_FILE=server.pem")]
    [Slow]
    public async Task The_authorities_of_the_system_are_read_only_without_a_CA(string variables)
    {
        using X509Certificate2 server = Certify("server");
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseKestrelHttpsConfiguration()
            .ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0, listen => listen.UseHttps(server)));
        await using WebApplication proxy = builder.Build();
        proxy.Run(static request => request.Response.WriteAsync(SettingsFor("nobody")));
        await proxy.StartAsync();

        await using ChildServer run = ChildServer.Run(_directory.Path, "sh", "-c",
            $"mkfifo pipe; {variables} exec {ChildServer.CommandInShell} {string.Join(' ', _command)} "
            + $"-address {proxy.Urls.Single()}");

        Assert.Equal(SettingsFor("nobody"), await run.Out.WaitForAsync("Client"));
        Assert.Equal(0, await run.EndAsync());
    }

    [FactOn(Systems.Linux)]
    [Slow]
    public async Task A_command_under_a_lock_keeps_the_authorities_of_the_system()
    {
        Certify("ca").Dispose();
        await using ScriptedServer server = await ScriptedServer.StartAsync(_ => ScriptedServer.Success);

        await using ChildServer run = ChildServer.Run(_directory.Path, "sh", "-c",
            $"unset SSL_CERT_DIR; NOMAD_CACERT=ca.pem SSL_CERT_FILE=own.pem exec {ChildServer.CommandInShell} var lock "
            + $"{server.Option} a 'echo authorities: $SSL_CERT_FILE ${{SSL_CERT_DIR-unset}}'");

        Assert.Equal("authorities: own.pem unset", await run.Out.WaitForAsync("authorities"));
        Assert.Equal(0, await run.EndAsync());
    }

    [Theory]
    [InlineData("-ca-cert=none.pem", "error: --ca-cert none.pem: ")]
    [InlineData("-ca-cert=empty.pem", "error: --ca-cert empty.pem: must contain a certificate in PEM form")]
    [InlineData("-client-cert=empty.pem", "error: --client-cert empty.pem: ")]
    [InlineData("-client-key=empty.pem", "error: --client-key: needs -client-cert")]
    public async Task An_unusable_file_is_reported(string option, string line)
    {
        await File.WriteAllTextAsync(Path.Combine(_directory.Path, "empty.pem"), "");
        Assert.StartsWith(
            line, await InProcess.FailAsync(_directory.Path, null, [.. _command, option]), StringComparison.Ordinal);
    }

    private static string SettingsFor(string client) => $$"""{"LastContactThreshold":"200ms","Client":"{{client}}"}""";

    // Creates a self-signed certificate, and writes it to NAME.pem and NAME.key.
    private X509Certificate2 Certify(string name)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new($"CN={name}", key, HashAlgorithmName.SHA256);
        SubjectAlternativeNameBuilder names = new();
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        X509Certificate2 certificate = request.CreateSelfSigned(DateTimeOffset.UnixEpoch, DateTimeOffset.MaxValue);
        File.WriteAllText(Path.Combine(_directory.Path, name + ".pem"), certificate.ExportCertificatePem());
        File.WriteAllText(Path.Combine(_directory.Path, name + ".key"), key.ExportPkcs8PrivateKeyPem());
        return certificate;
    }
}
