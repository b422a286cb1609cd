using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using RaftSim.Cli;
using RaftSim.Http;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests <c>raftsim acl</c> against a server. The layouts are those that Nomad 1.11 prints.</summary>
public sealed partial class AclCommandTests : IAsyncLifetime, IDisposable
{
    private const string Manager = "2b778dd9-f5f1-4f29-b4b4-9a5fa948757a";
    private const string Rules = "# Sees the page.\noperator { policy = \"read\" }\n";

    private readonly TempDirectory _directory = new();
    private readonly FakeTimeProvider _time = new(TimeProvider.System.GetUtcNow());
    private readonly ServerHost _host = TestBed.Single(new SumMachine());
    private WebApplication _api = null!;

    public async Task InitializeAsync()
    {
        await _host.StartAsync();
        _api = await TestWeb.ServeAsync(_host, static builder =>
            builder.Services.Configure<OperatorApiOptions>(static options => options.Access.Enabled = true));
    }

    public async Task DisposeAsync()
    {
        await _api.DisposeAsync();
        await _host.DisposeAsync();
    }

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("bootstrap", false)]
    [InlineData("bootstrap -", true)]
    [InlineData("bootstrap secret.txt", true)]
    public async Task Bootstrap_prints_the_first_token(string command, bool isChosen)
    {
        await File.WriteAllTextAsync(Path.Combine(_directory.Path, "secret.txt"), Manager + "\r\n", Encoding.Unicode);

        string output = await RunAsync(command, Manager + "\n");

        Assert.Equal(isChosen, output.Contains(Manager, StringComparison.Ordinal));
        Assert.Equal("""
            Accessor ID  = ID
            Secret ID    = ID
            Name         = Bootstrap Token
            Type         = management
            Global       = true
            Create Time  = (day) (time) +0000 UTC
            Expiry Time  = <none>
            Create Index = N
            Modify Index = N
            Policies     = n/a
            Roles        = n/a

            """, Masked(output));
        Assert.Equal(
            "Error bootstrapping: Unexpected response code: 400 (ACL bootstrap already done)", await FailAsync("bootstrap"));
    }

    [Theory]
    [InlineData("")]
    [InlineData(" \r\n")]
    public async Task Bootstrap_refuses_a_file_without_a_secret(string text)
    {
        await File.WriteAllTextAsync(Path.Combine(_directory.Path, "secret.txt"), text);

        Assert.Equal(
            "Error reading provided token: the secret must not be empty or only white space",
            await FailAsync("bootstrap secret.txt"));
    }

    [Fact]
    public async Task A_server_refuses_a_bootstrap_secret_of_white_space()
    {
        using HttpClient http = new();
        using StringContent body = new("""{"BootstrapSecret":" \r\n"}""");
        using HttpResponseMessage response = await http.PutAsync(new Uri(_api.Urls.Single() + "/v1/acl/bootstrap"), body);
        Assert.Equal("invalid acl token", await response.Content.ReadAsStringAsync());
        Assert.Contains("Bootstrap Token", await RunAsync("bootstrap"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Policies_are_managed()
    {
        await RunAsync("bootstrap -", Manager);
        Assert.Equal("No policies found\n", await RunAsync("policy list"));
        Assert.Equal("[]\n", await RunAsync("policy list -json"));
        Assert.Equal("Successfully wrote \"board\" ACL policy!\n", await RunAsync("policy apply board -", Rules));
        await RunAsync("policy apply -description=<café> other -", Rules);

        Assert.Equal("Name   Description\nboard  <none>\nother  <café>\n", await RunAsync("policy list"));
        Assert.Equal(
            $"Name        = board\nDescription = <none>\nCreateIndex = N\nModifyIndex = N\n\nRules\n\n{Rules}\n",
            Masked(await RunAsync("policy info board")));
        Assert.Equal("Successfully deleted board policy!\n", await RunAsync("policy delete board"));
        Assert.Equal("""
            [
                {
                    "CreateIndex": N,
                    "Description": "<café>",
                    "JobACL": null,
                    "ModifyIndex": N,
                    "Name": "other"
                }
            ]

            """, Masked(await RunAsync("policy list -json")));
    }

    [Fact]
    public async Task Tokens_are_managed()
    {
        await RunAsync("bootstrap -", Manager);
        await RunAsync("policy apply board -", Rules);
        string json = await RunAsync("token create -policy board -ttl 90m -global -json");
        string accessor = $"{JsonNode.Parse(json)!["AccessorID"]}";
        string secret = $"{JsonNode.Parse(json)!["SecretID"]}";
        Assert.Equal(
            """{"ExpirationTTL":"1h30m0s","AccessorID":"ID","SecretID":"ID","Name":"","Type":"client","Policies":["board"],"""
            + "\"Roles\":null,\"Global\":true,\"CreateTime\":\"(day)T(time)Z\","
            + "\"ExpirationTime\":\"(day)T(time)Z\",\"CreateIndex\":N,\"ModifyIndex\":N}\n",
            Masked(json));
        Assert.Equal(json, await RunAsync($"token self -json -token {secret}"));
        Assert.Equal(
            "Name   Job ID         Group Name     Task Name\nboard  <unavailable>  <unavailable>  <unavailable>\n",
            await RunAsync($"policy self -token {secret}"));
        Assert.StartsWith("This is a management token.", await RunAsync("policy self"), StringComparison.Ordinal);

        (_, string warning) = await EndAsync(0, $"token update -policy board -policy later {accessor}");
        Assert.Equal("Error fetching info on later policy: Unexpected response code: 404 (ACL policy not found)\n", warning);
        await RunAsync($"token update -name wall {accessor}");
        Assert.Equal("""
            Accessor ID  = ID
            Secret ID    = <none>
            Name         = wall
            Type         = client
            Global       = true
            Create Time  = (day) (time) +0000 UTC
            Expiry Time  = (day) (time) +0000 UTC
            Create Index = N
            Modify Index = N
            Policies     = [board later]

            Roles
            <none>

            """, Masked(await RunAsync($"token info {accessor}")));

        _time.Advance(TimeSpan.FromHours(2));
        Assert.Equal("""
            Name             Type        Global  Accessor ID                           Expired
            Bootstrap Token  management  true    ID  false
            wall             client      true    ID  true

            """, Masked(await RunAsync("token list")));
        Assert.Equal($"Token {accessor} successfully deleted\n", await RunAsync($"token delete {accessor}"));
        Assert.DoesNotContain(accessor, await RunAsync("token list -json"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_policy_is_read_as_editors_save_it()
    {
        await RunAsync("bootstrap -", Manager);
        foreach (Encoding encoding in (Encoding[])[Encoding.UTF8, Encoding.Unicode, Encoding.BigEndianUnicode])
        {
            foreach ((string mark, string end) in ((string, string)[])[("\uFEFF", "\r\n"), ("\uFEFF", "\r")])
            {
                byte[] bytes = encoding.GetBytes(mark + Rules.ReplaceLineEndings(end));
                await File.WriteAllBytesAsync(Path.Combine(_directory.Path, "board.hcl"), bytes);
                await RunAsync("policy apply board board.hcl");
                string stored = $"{JsonNode.Parse(await RunAsync("policy info -json board"))!["Rules"]}";
                Assert.Equal(Rules, stored);
            }
        }
    }

    [Fact]
    public async Task Invalid_arguments_are_refused_by_name()
    {
        await File.WriteAllTextAsync(Path.Combine(_directory.Path, "good.hcl"), Rules);
        await File.WriteAllTextAsync(Path.Combine(_directory.Path, "bad.hcl"), "operator { policy = \"reed\" }");
        await File.WriteAllTextAsync(Path.Combine(_directory.Path, "large.hcl"), new string('#', (1 << 20) + 1));
        await File.WriteAllTextAsync(Path.Combine(_directory.Path, "latin.hcl"), "# é\n" + Rules, Encoding.Latin1);
        await File.WriteAllBytesAsync(Path.Combine(_directory.Path, "wide.hcl"), Encoding.Unicode.GetBytes(Rules));
        Assert.EndsWith("; the secret must be a UUID", await FailAsync("bootstrap bad.hcl"), StringComparison.Ordinal);
        await RunAsync("bootstrap -", Manager);
        (string Command, string Text)[] refusals =
        [
            ($"bootstrap {Manager}", "the argument must be a file with the secret"),
            ("policy apply a none.hcl", "Failed to read file: none.hcl: no such file"),
            ("policy apply a .", ".: must be a file, not a directory"),
            ("policy apply a large.hcl", "large.hcl: must be at most 1 MiB"),
            ("policy apply a latin.hcl", "latin.hcl: must be text in UTF-8"),
            ("policy apply a wide.hcl", "has a null character: save it as UTF-8"),
            ("policy apply a bad.hcl", "policy \"reed\" must be read, write or deny"),
            ("policy apply a?b good.hcl", "invalid name 'a?b'"),
            ("policy apply self good.hcl", "\"self\" cannot be the name of a policy"),
            ("policy apply -job web a good.hcl", "--job: policies that are bound to jobs are not supported"),
            ("policy apply -namespace default a good.hcl", "--namespace: would bind the policy"),
            ("policy info a", "404 (ACL policy not found)"),
            ("policy list -t {{.}}", "templates are not supported"),
            ("token create -type management -ttl 1d", "unknown unit \"d\" in duration \"1d\""),
            ("token create -type root", "token type must be client or management"),
            ("token create -role-name ops", "--role-name: roles are not supported"),
            ($"token update -role-id 1 {Guid.Empty}", "--role-id: roles are not supported"),
            ($"token delete {Guid.Empty}", "Cannot delete nonexistent tokens"),
            ("token list -token other", "403 (Permission denied)"),
            ("role create -name ops", "acl role: roles are not supported"),
            ("auth-method list", "auth methods are not supported"),
            ("binding-rule", "binding rules are not supported"),
        ];

        foreach ((string command, string text) in refusals)
        {
            string line = await FailAsync(command);
            Assert.Contains(text, line, StringComparison.Ordinal);
            Assert.DoesNotContain(Manager, line, StringComparison.Ordinal);
        }

        Assert.Equal("No policies found\n", await RunAsync("policy list"));
        Assert.Single(JsonNode.Parse(await RunAsync("token list -json"))!.AsArray());
    }

    [Theory]
    [InlineData("bootstrap", "(ACL support disabled); start the server with --acl")]
    [InlineData("token self", "No token present in the environment or set via the CLI flag")]
    public async Task A_missing_precondition_is_named(string command, string end)
    {
        await using WebApplication open = await TestWeb.ServeAsync(new FakeOperator());
        string line = await InProcess.FailAsync(_directory.Path, null, $"acl {command} -address {open.Urls.Single()}".Split(' '));
        Assert.EndsWith(end, line, StringComparison.Ordinal);
    }

    private static string Masked(string text) =>
        Time().Replace(Index().Replace(Uuid().Replace(text, "ID"), "N"), "(day)${between}(time)");

    [GeneratedRegex(@"\d{4}-\d\d-\d\d(?<between>.)[\d:.]+")]
    private static partial Regex Time();

    [GeneratedRegex("[0-9a-f]{8}-[0-9a-f-]{27}")]
    private static partial Regex Uuid();

    [GeneratedRegex("""(?<=Index( = |": ?))\d+""", RegexOptions.ExplicitCapture)]
    private static partial Regex Index();

    private async Task<string> RunAsync(string command, string input = "")
    {
        (string output, string error) = await EndAsync(0, command, input);
        Assert.Empty(error);
        return output;
    }

    private async Task<string> FailAsync(string command) =>
        Assert.Single((await EndAsync(1, command)).Error.Split('\n', StringSplitOptions.RemoveEmptyEntries));

    private async Task<(string Out, string Error)> EndAsync(int exit, string command, string input = "")
    {
        using StringReader reader = new(input);
        Dictionary<string, string> variables = new(StringComparer.Ordinal)
        {
            ["NOMAD_ADDR"] = _api.Urls.Single(),
            ["NOMAD_TOKEN"] = Manager,
        };
        return await InProcess.EndAsync(exit, _directory.Path, With, ["acl", .. command.Split(' ')]);

        Terminal With(Terminal terminal) => terminal with { In = reader, Environment = variables, Time = _time };
    }
}
