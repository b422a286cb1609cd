using System.Net;
using RaftSim.Cli;
using RaftSim.Cli.Settings;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Transport;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Tls;

/// <summary>Tests the commands that make certificates, and the warning about servers without them.</summary>
[Deterministic]
public sealed class TlsCommandTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Certificates_of_the_commands_work()
    {
        await RunAsync("ca", "create");
        string output = await RunAsync("cert", "create", "-server", "-region=west", "-additional-ipaddress=10.0.0.1");
        Assert.Equal("Saved west-server-nomad.pem\nSaved west-server-nomad-key.pem\n", output);
        TlsOptions options = new()
        {
            CaFile = Path.Combine(_directory.Path, "nomad-agent-ca.pem"),
            CertFile = Path.Combine(_directory.Path, "west-server-nomad.pem"),
            KeyFile = Path.Combine(_directory.Path, "west-server-nomad-key.pem"),
        };
        Assert.Empty(options.Problems("west"));
        Assert.EndsWith("must be a certificate for server.global.nomad", Assert.Single(options.Problems()));
        if (!OperatingSystem.IsWindows())
        {
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(options.KeyFile));
        }
    }

    [Fact]
    public async Task Invalid_commands_change_nothing()
    {
        Assert.StartsWith("error: --ca nomad-agent-ca.pem: ", await FailAsync("cert", "create", "-server"));
        await RunAsync("ca", "create");
        string ca = Path.Combine(_directory.Path, "nomad-agent-ca.pem");
        string before = await File.ReadAllTextAsync(ca);
        Assert.Equal($"error: {ca}: already exists and will not be overwritten", await FailAsync("ca", "create"));
        Assert.Equal("error: one of --server, --client and --cli must be given", await FailAsync("cert", "create"));
        Assert.Equal(
            "error: one of --server, --client and --cli must be given", await FailAsync("cert", "create", "-server", "-cli"));
        Assert.Equal("error: --days 0: must be from 1 to 36500", await FailAsync("cert", "create", "-server", "-days=0"));
        Assert.Equal(
            "error: --additional-ipaddress x: must be an IP address",
            await FailAsync("cert", "create", "-server", "-additional-ipaddress=x"));
        Assert.Equal(
            "error: --additional-dnsname a/b: must be a host name",
            await FailAsync("cert", "create", "-server", "-additional-dnsname=a/b"));
        Assert.Equal(before, await File.ReadAllTextAsync(ca));
        Assert.Equal(2, Directory.GetFiles(_directory.Path).Length);
    }

    [Theory]
    [InlineData("127.0.0.1", "127.0.0.1", false, "")]
    [InlineData("10.0.0.1", "10.0.0.1", false, "TLS (--tls-cert-file) and no access control (--acl)")]
    [InlineData("127.0.0.1", "10.0.0.1", false, "TLS (--tls-cert-file)")]
    [InlineData("0.0.0.0", "127.0.0.1", true, "TLS (--tls-cert-file)")]
    public void An_unprotected_server_warns(string http, string rpc, bool hasTokens, string missing)
    {
        using StringWriter error = new() { NewLine = "\n" };
        Terminal terminal = new() { Out = TextWriter.Null, Error = error, CurrentDirectory = _directory.Path };
        SettingValues values = SettingValues.Read(hasTokens ? [new(KnownSettings.Acl, "true")] : [], terminal);
        PortProtection.Warn(values, terminal, new(IPAddress.Parse(http), 1), new(IPAddress.Parse(rpc), 2), certificates: null);
        string line = $"warning: other machines can reach this server, which has no {missing}{error.NewLine}";
        Assert.Equal(missing.Length == 0 ? "" : line, error.ToString());
    }

    [Theory]
    [InlineData("127.0.0.1", "TLS (Tls)", 0)]
    [InlineData("10.0.0.1", "TLS (Tls)", 1)]
    [InlineData("10.0.0.1", null, 0)]
    public void An_unprotected_port_is_logged(string address, string? missing, int lines)
    {
        ListeningLogger logger = new();
        ServerLog.WarnIfUnprotected(logger, "s1", new(IPAddress.Parse(address), 1), missing is null ? [] : [missing]);
        Assert.Equal(lines, logger.Lines.Count(static line =>
            line is "Warning: Other machines can reach s1 at 10.0.0.1:1, which has no TLS (Tls)"));
        Assert.Equal(lines, logger.Lines.Count);
    }

    private async Task<string> RunAsync(params string[] args) =>
        (await InProcess.EndAsync(0, _directory.Path, null, ["tls", .. args])).Out;

    private Task<string> FailAsync(params string[] args) => InProcess.FailAsync(_directory.Path, null, ["tls", .. args]);
}
