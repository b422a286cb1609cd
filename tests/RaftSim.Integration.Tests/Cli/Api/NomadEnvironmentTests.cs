using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests the options and variables with which Nomad's commands select a server and identify the caller.</summary>
public sealed class NomadEnvironmentTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("operator autopilot get-config -json", "?region=mars", "secret", "Basic bWU6cHc=")]
    [InlineData("operator autopilot explain -json", "?region=mars", "secret", "Basic bWU6cHc=")]
    [InlineData("operator autopilot get-config -json -region=venus -token other", "?region=venus", "other", "Basic bWU6cHc=")]
    public async Task A_request_carries_the_credentials_of_the_caller(string command, string query, string token, string login)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        await using WebApplication server = builder.Build();
        server.Urls.Add("http://127.0.0.1:0");
        server.Run(request => request.Response.WriteAsync(
            $"{request.Request.QueryString} {request.Request.Headers["X-Nomad-Token"]} {request.Request.Headers.Authorization}"));
        await server.StartAsync();
        Dictionary<string, string> environment = new(StringComparer.Ordinal)
        {
            ["NOMAD_ADDR"] = server.Urls.Single(),
            ["NOMAD_REGION"] = "mars",
            ["NOMAD_TOKEN"] = "secret",
            ["NOMAD_HTTP_AUTH"] = "me:pw",
        };

        (string output, _) = await InProcess.EndAsync(
            0, _directory.Path, terminal => terminal with { Environment = environment }, command.Split(' '));

        Assert.Equal($"{query} {token} {login}\n", output);
    }

    [Fact]
    public async Task A_token_that_is_invalid_in_a_header_is_refused()
    {
        Dictionary<string, string> environment = new(StringComparer.Ordinal) { ["NOMAD_TOKEN"] = "a\nb" };
        Assert.Equal(
            "error: NOMAD_TOKEN: must be printable ASCII characters",
            await InProcess.FailAsync(_directory.Path, environment, "server", "members"));
    }
}
