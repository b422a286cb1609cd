using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using RaftSim.Client;
using RaftSim.Grpc;
using RaftSim.Http;
using RaftSim.Http.Access;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Grpc;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Http.Access;

/// <summary>Tests that servers and clients ignore white space around a token, and refuse a token that is nothing else.</summary>
public sealed class TokenSecretTests
{
    private const string Secret = "a-secret-of-more-than-16-characters";

    // The output of sha256sum for the secret, and for an empty text.
    private const string Hash = "54bade7890e6c0a0d445d266dcf775fbfff060a989b30dd63872e1be936f2e3b";
    private const string EmptyHash = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";

    public static TheoryData<string> Paddings => ["\n", "\r\n", " ", "\t", " \t\r\n\n"];

    [Theory]
    [MemberData(nameof(Paddings))]
    public void A_server_ignores_white_space_around_a_token(string padding)
    {
        AccessToken[] forms =
        [
            new() { Secret = padding + Secret + padding, IsManagement = true },
            new() { SecretSha256 = padding + Hash + padding, IsManagement = true },
        ];
        AssertEach(forms, token =>
        {
            AccessOptions options = new() { Enabled = true, Tokens = { token } };
            Assert.Empty(options.Problems());
            Assert.Equal(AclPermissions.All, PermissionsOf(options, "X-Nomad-Token", Secret));
            Assert.Equal(AclPermissions.All, PermissionsOf(options, "X-Nomad-Token", padding + Secret + padding));
            Assert.Equal(AclPermissions.All, PermissionsOf(options, "Authorization", $"Bearer {padding}{Secret}{padding}"));
        });
    }

    [Theory]
    [InlineData("X-Nomad-Token", "\u00A0")]
    [InlineData("X-Nomad-Token", "\f")]
    [InlineData("Authorization", "Bearer \u00A0")]
    [Vetted]
    public void A_header_of_white_space_is_an_unknown_token(string header, string value)
    {
        AccessOptions options = new()
        {
            Enabled = true,
            Policies = { ["anonymous"] = GuardedApi.Reads },
            Tokens = { new() { SecretSha256 = EmptyHash, IsManagement = true } },
        };

        Assert.Equal(AclPermissions.None, PermissionsOf(options, header, value));
        Assert.Equal(AclPermissions.Valid | AclPermissions.OperatorRead, PermissionsOf(options, header, ""));
    }

    [Theory]
    [InlineData("                \n", "must not be only white space")]
    [InlineData("fifteen-letters\r\n", "must have at least 16 characters, such as a UUID")]
    [InlineData(Secret + "\n" + Secret, "must not contain a line break, a null character or a byte order mark")]
    [InlineData("\uFEFF" + Secret, "must not contain a line break, a null character or a byte order mark")]
    public void A_secret_in_the_settings_is_checked_without_its_white_space(string secret, string rule)
    {
        AccessOptions options = new() { Tokens = { new() { Secret = secret, IsManagement = true } } };
        Assert.Equal([$"token 1: Secret {rule}"], options.Problems());
    }

    [Theory]
    [InlineData("a secret with spaces in it")]
    [InlineData("ein-sch\u00F6nes-Geheimnis")]
    public void A_secret_may_contain_spaces_and_any_letters(string secret)
    {
        AccessOptions options = new() { Enabled = true, Tokens = { new() { Secret = secret, IsManagement = true } } };
        Assert.Equal(AclPermissions.All, PermissionsOf(options, "X-Nomad-Token", secret));
    }

    // Otherwise the holder of the first token would get the permissions of the second.
    [Fact]
    public void Tokens_with_the_same_secret_must_have_the_same_permissions()
    {
        AccessToken first = new() { Secret = Secret, Policies = { "reads" } };
        AccessOptions options = new()
        {
            Policies = { ["reads"] = GuardedApi.Reads },
            Tokens = { first, new() { Secret = Secret + "\n", IsManagement = true } },
        };
        Assert.Equal(
            ["token 2: has the secret of an earlier token, but other permissions or another expiration time; remove one of them"],
            options.Problems());

        options.Tokens[1] = new() { Name = "again", SecretSha256 = Hash, Policies = { "reads" } };
        Assert.Empty(options.Problems());
    }

    [Theory]
    [MemberData(nameof(Paddings))]
    public async Task The_command_line_sends_a_token_without_its_white_space(string padding)
    {
        List<string?> seen = [];
        await using WebApplication server = await TestWeb.ServeAsync(context =>
        {
            seen.Add(context.Request.Headers["X-Nomad-Token"]);
            return context.Response.WriteAsync("""{"LastContactThreshold":"1s"}""");
        });
        string[] get = ["operator", "autopilot", "get-config", "-json", "-address", server.Urls.Single()];
        Dictionary<string, string> environment = new(StringComparer.Ordinal) { ["NOMAD_TOKEN"] = padding + Secret + padding };

        await InProcess.EndAsync(0, ".", terminal => terminal with { Environment = environment }, get);
        await InProcess.EndAsync(0, ".", null, [.. get, "-token", padding + Secret + padding]);

        Assert.Equal([Secret, Secret], seen);
    }

    [Theory]
    [MemberData(nameof(Paddings))]
    public async Task A_remote_server_sends_a_token_without_its_white_space(string padding)
    {
        FakeOperator server = new()
        {
            Script = static request => request is ProposeRequest ? new CommandReply(new(1), default) : null,
        };
        await using GrpcPort port = await GrpcPort.StartAsync(server, GrpcPort.RequireTokens);
        await using RemoteServer remote = new(port.Url) { Token = padding + GrpcPort.Writer + padding };

        Assert.IsType<CommandReply>(await remote.RequestAsync(new ProposeRequest(default)));
    }

    [Theory]
    [InlineData(" ", "must not be only white space")]
    [InlineData("\r\n", "must not be only white space")]
    [InlineData("two\nlines", "must be printable ASCII characters")]
    public async Task Clients_refuse_a_token_that_they_cannot_send(string token, string rule)
    {
        const string Address = "http://127.0.0.1:1";

        Assert.Equal(
            $"error: --token: {rule}",
            await InProcess.FailAsync(".", null, "server", "members", "-address", Address, "-token", token));
        ClusterClientOptions options = new() { Address = Address, Token = token };
        Assert.Equal($"Token: {rule}", Assert.ThrowsAny<ArgumentException>(() => new ClusterClient(options)).Message);
        ArgumentException refusal = Assert.Throws<ArgumentException>("value", () => new RemoteServer(Address) { Token = token });
        Assert.StartsWith($"Token: {rule}", refusal.Message, StringComparison.Ordinal);
    }

    private static AclPermissions PermissionsOf(AccessOptions options, string header, string value)
    {
        DefaultHttpContext context = new();
        context.Request.Headers[header] = value;
        return new AccessControl(options, TimeProvider.System).Identify(context).Permissions;
    }
}
