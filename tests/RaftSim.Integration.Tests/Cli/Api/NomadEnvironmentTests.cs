using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests the options and variables with which Nomad's commands select a server and identify the caller.</summary>
public sealed class NomadEnvironmentTests
{
    [Theory]
    [InlineData("operator autopilot get-config -json", "?region=mars", "secret", "Basic bWU6cHc=")]
    [InlineData("operator autopilot explain -json", "?region=mars", "secret", "Basic bWU6cHc=")]
    [InlineData("operator autopilot get-config -json -region=venus -token other", "?region=venus", "other", "Basic bWU6cHc=")]
    public async Task A_request_carries_the_credentials_of_the_caller(string command, string query, string token, string login)
    {
        string? seen = null;
        await using WebApplication server = await TestWeb.ServeAsync(context =>
        {
            HttpRequest request = context.Request;
            seen = $"{request.QueryString} {request.Headers["X-Nomad-Token"]} {request.Headers.Authorization}";
            return context.Response.WriteAsync("""{"LastContactThreshold":"1s","Servers":[],"Problem":""}""");
        });
        Dictionary<string, string> environment = new(StringComparer.Ordinal)
        {
            ["NOMAD_ADDR"] = server.Urls.Single(),
            ["NOMAD_REGION"] = "mars",
            ["NOMAD_TOKEN"] = "secret",
            ["NOMAD_HTTP_AUTH"] = "me:pw",
        };

        await InProcess.EndAsync(0, ".", terminal => terminal with { Environment = environment }, command.Split(' '));

        Assert.Equal($"{query} {token} {login}", seen);
    }

    [Fact]
    public async Task A_token_that_is_invalid_in_a_header_is_refused()
    {
        Dictionary<string, string> environment = new(StringComparer.Ordinal) { ["NOMAD_TOKEN"] = "a\nb" };
        Assert.Equal(
            "error: NOMAD_TOKEN: must be printable ASCII characters",
            await InProcess.FailAsync(".", environment, "server", "members"));
    }
}
