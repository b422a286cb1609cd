using System.Collections.Concurrent;
using System.CommandLine;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using RaftSim.Cli;
using RaftSim.Cli.Syntax;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Http;
using RaftSim.Integration.Tests.Tls;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests that each general option and variable of Nomad has its effect, and that secrets stay hidden.</summary>
public sealed class GeneralOptionTests : IAsyncLifetime, IDisposable
{
    private const string Name = "server.global.nomad";

    private readonly TestAuthority _authority = new();
    private readonly ConcurrentQueue<string?> _names = new();
    private WebApplication _echo = null!;

    // The certificate has no such address.
    private string Address => _echo.Urls.Single();

    // Refuses every request, and repeats what it got.
    public async Task InitializeAsync()
    {
        TlsOptions files = _authority.Issue(isForLoopback: false);
        X509Certificate2 certificate = TestAuthority.Load(files);
        Directory.CreateDirectory(_authority.PathOf("all/more"));
        File.Copy(_authority.CaFile, _authority.PathOf("all/more/ca.crt"));
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseKestrelHttpsConfiguration().ConfigureKestrel(kestrel => kestrel.Listen(
            IPAddress.Loopback, 0, listen => listen.UseHttps(https => https.ServerCertificateSelector = (_, name) =>
            {
                _names.Enqueue(name);
                return certificate;
            })));
        _echo = builder.Build();
        _echo.Run(static context =>
        {
            context.Response.StatusCode = StatusCodes.Status403Forbidden;
            IHeaderDictionary headers = context.Request.Headers;
            return context.Response.WriteAsync(
                $"got {context.Request.Query["region"]} {context.Request.Query["namespace"]} "
                + $"{headers.Authorization.ToString().ToUpperInvariant()} {headers["X-Nomad-Token"]}.");
        });
        await _echo.StartAsync();
    }

    public async Task DisposeAsync() => await _echo.DisposeAsync();

    public void Dispose() => _authority.Dispose();

    public static TheoryData<string> Commands() =>
    [
        .. Below(CommandLine.CreateRoot(new Terminal { Out = TextWriter.Null, Error = TextWriter.Null, CurrentDirectory = "." }))
            .Where(static command => command.Options.Any(static option => option.Name is "--token"))
            .Select(static command => ParseErrors.PathOf(command)["raftsim ".Length..]),
    ];

    [Theory]
    [MemberData(nameof(Commands))]
    public async Task Every_command_uses_the_variables(string command)
    {
        string address = Address.Replace("://", "://me:p%40ss@word@", StringComparison.Ordinal);
        await File.WriteAllTextAsync(_authority.PathOf("old.snap"), "x");
        string arguments = command.Split(' ')[^1] switch
        {
            "what-if" => $"--stop leader --from {address}",
            "join" or "force-leave" or "safe-to-stop" => "s1",
            "remove-peer" or "transfer-leadership" => "-peer-id=s1",
            "restore" => "old.snap",
            "rolling-restart" => "/bin/sh",
            "apply" => "board old.snap",
            "info" or "update" or "delete" => "board",
            "get" or "watch" or "purge" => "a",
            "put" or "lock" => "a k=v",
            _ => "",
        };

        string line = await FailAsync(
            $"{command} {arguments}",
            $"NOMAD_ADDR={address} NOMAD_CAPATH=all NOMAD_TLS_SERVER_NAME={Name} NOMAD_REGION=mars NOMAD_NAMESPACE=web "
                + "NOMAD_TOKEN=my-token NOMAD_HTTP_AUTH=other:login");

        string login = Convert.ToBase64String("me:p@ss@word"u8).ToUpperInvariant();
        Assert.Contains($"got mars web BASIC {login} ***.", line, StringComparison.Ordinal);
        Assert.DoesNotContain("word", line, StringComparison.Ordinal);
        Assert.Equal([Name], _names.Distinct(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData("", "", "TLS failed: this system does not trust its certificate ")]
    [InlineData("-ca-cert=ca.pem", "", $"is for {Name}, not for 127.0.0.1; -tls-server-name sets the expected name")]
    [InlineData($"-ca-path=all -tls-server-name={Name} -namespace=db", "NOMAD_TLS_SERVER_NAME=x NOMAD_NAMESPACE=web", "got  db ")]
    [InlineData("-ca-path=none -tls-server-name= -region= -ca-cert=ca.pem", $"NOMAD_TLS_SERVER_NAME={Name}", "got ")]
    [InlineData("-ca-cert=ca.pem -tls-server-name=other", "", $"is for {Name}, not for other")]
    [InlineData("-tls-skip-verify", "", "got ")]
    [InlineData("-insecure", "", "got ")]
    [InlineData("", "NOMAD_SKIP_VERIFY=1", "got ")]
    [InlineData("", "NOMAD_SKIP_VERIFY=false", "TLS failed: ")]
    [InlineData("-tls-skip-verify=false", "NOMAD_SKIP_VERIFY=true", "TLS failed: ")]
    [InlineData("", "NOMAD_SKIP_VERIFY=yes", "error: NOMAD_SKIP_VERIFY \"yes\": must be true or false")]
    [InlineData("", "NOMAD_CAPATH=none", "error: NOMAD_CAPATH none: ")]
    [InlineData("", "NOMAD_CACERT=none", "error: NOMAD_CACERT none: ")]
    [InlineData("-tls-server-name=a:1", "", "error: --tls-server-name \"a:1\": must be a host name")]
    public async Task The_TLS_options_take_effect(string options, string variables, string expected) => Assert.Contains(
        expected, await FailAsync($"server members -address={Address} {options}", variables), StringComparison.Ordinal);

    [Theory]
    [InlineData("server members -address=http://me:hush@127.0.0.1:1", "http://127.0.0.1:1 cannot be reached")]
    [InlineData("server members -address=me:hush@127.0.0.1:1", "\"***@127.0.0.1:1\": must be a URL")]
    [InlineData("server members -address=http://me:1/hush@127.0.0.1:1", "must use %2F")]
    [InlineData("server members -adress=http://me:hush@127.0.0.1:1", "\"-adress=http://***@127.0.0.1:1\": no such")]
    [InlineData("server members -tokn=hush", "\"-tokn=***\": no such command or option; did you mean \"--token\"?")]
    [InlineData("server join -address=http://127.0.0.1:1 -tokn hush", "\"-tokn\": no such command or option")]
    [InlineData("simulate -token=hush", "\"--token=***\": no such")]
    public async Task Errors_hide_secrets(string command, string expected)
    {
        string line = await FailAsync(command, "");

        Assert.Contains(expected, line, StringComparison.Ordinal);
        Assert.DoesNotContain("hush", line, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("-force-color", true)]
    [InlineData("-force-color -no-color", false)]
    public async Task What_if_hides_secrets_and_can_keep_its_colours(string options, bool hasColours)
    {
        await using LocalCluster cluster = await TestBed.StartAsync();
        await using WebApplication api = await TestWeb.ServeAsync((await cluster.StabilizeAsync()).Leader);
        string address = api.Urls.Single().Replace("://", "://me:hush@", StringComparison.Ordinal);

        (string output, _) = await InProcess.EndAsync(
            0, _authority.PathOf(""), null, Words($"what-if --from {address} -token=hush --stop leader --seeds 1..2 {options}"));

        Assert.Contains("--token \"***\"", output, StringComparison.Ordinal);
        Assert.DoesNotContain("hush", output, StringComparison.Ordinal);
        Assert.Equal(hasColours, output.Contains('\e', StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("server members", "-address")]
    [InlineData("operator autopilot explain", "-address")]
    [InlineData("operator snapshot save", "-address")]
    [InlineData("what-if --stop 1 --from http://127.0.0.1:1", "--from")]
    public async Task An_unreachable_server_causes_a_hint_to_try_another(string command, string option) => Assert.EndsWith(
        $"; to ask another server, use {option}",
        await FailAsync(command, "NOMAD_ADDR=http://127.0.0.1:1"),
        StringComparison.Ordinal);

    [Theory]
    [InlineData("server members", true)]
    [InlineData("operator autopilot explain", false)]
    public async Task The_output_variables_take_effect(string command, bool hasHint)
    {
        await using WebApplication api = await TestWeb.ServeAsync(new FakeOperator());
        await using FakeScreen screen = new();
        Dictionary<string, string> variables =
            Variables($"NOMAD_ADDR={api.Urls.Single()} NOMAD_CLI_NO_COLOR=1 NOMAD_CLI_SHOW_HINTS=true");

        (_, string error) = await InProcess.EndAsync(
            0, _authority.PathOf(""), terminal => screen.Connect(terminal) with { Environment = variables }, Words(command));

        Assert.Equal("", screen.Text);
        Assert.Equal(hasHint, error.Contains($"{api.Urls.Single()}/ui/", StringComparison.Ordinal));
    }

    private static IEnumerable<Command> Below(Command command) =>
        command.Subcommands.SelectMany(static sub => Below(sub).Prepend(sub));

    private static string[] Words(string text) => text.Split(' ', StringSplitOptions.RemoveEmptyEntries);

    private static Dictionary<string, string> Variables(string text) => Words(text).Select(static word => word.Split('=', 2))
        .ToDictionary(static pair => pair[0], static pair => pair[1], StringComparer.Ordinal);

    private Task<string> FailAsync(string command, string variables) =>
        InProcess.FailAsync(_authority.PathOf(""), Variables(variables), Words(command));
}
