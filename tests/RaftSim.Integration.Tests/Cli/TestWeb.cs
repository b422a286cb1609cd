using System.Net;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using RaftSim.Http;
using RaftSim.Integration.Tests.Http;
using RaftSim.Integration.Tests.Tls;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Starts web servers on free ports for the commands under test, and sends requests to commands that serve.</summary>
internal static class TestWeb
{
    /// <summary>Serves the operator API of a server. A fake gets only the test's requests, and no polls of the web UI.</summary>
    public static async Task<WebApplication> ServeAsync(IOperator server, Action<WebApplicationBuilder>? configure = null)
    {
        WebApplication api = OperatorWebHost.Create(server, "127.0.0.1:0", builder =>
        {
            ApiServer.AdmitStub(builder, server);
            if (server is FakeOperator)
            {
                ApiServer.StopClock(builder);
            }

            configure?.Invoke(builder);
        });
        await api.StartAsync();
        return api;
    }

    /// <summary>Serves every request with one handler.</summary>
    public static async Task<WebApplication> ServeAsync(RequestDelegate respond, int ports = 1, bool usesTls = false)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        if (usesTls)
        {
            using TestAuthority authority = new();
            X509Certificate2 certificate = TestAuthority.Load(authority.Issue());
            builder.WebHost.UseKestrelHttpsConfiguration()
                .ConfigureKestrel(kestrel => kestrel.ConfigureHttpsDefaults(https => https.ServerCertificate = certificate));
        }

        WebApplication web = builder.Build();
        for (int i = 0; i < ports; i++)
        {
            web.Urls.Add(usesTls ? "https://127.0.0.1:0" : "http://127.0.0.1:0");
        }

        web.Run(respond);
        await web.StartAsync();
        return web;
    }

    /// <summary>Sends a request on a new connection, and returns the response.</summary>
    public static async Task<(HttpStatusCode Status, string Text)> SendAsync(string method, string url, string? body = null)
    {
        using HttpClient client = new();
        using HttpRequestMessage request = new(new(method), url) { Content = body is null ? null : new StringContent(body) };
        using HttpResponseMessage response = await client.SendAsync(request).DefaultTimeout($"{method} {url}");
        return (response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    /// <summary>Sends a request that must succeed, and returns the body of the response.</summary>
    public static async Task<string> RequireAsync(string method, string url, string? body = null)
    {
        (HttpStatusCode status, string text) = await SendAsync(method, url, body);
        Assert.True(status is HttpStatusCode.OK, $"{method} {url}: {status}: {text}");
        return text;
    }

    /// <summary>Asks <c>raftsim cluster</c> for a transfer until s1 leads. That needs a leader, and a vote for s1.</summary>
    public static async Task LeadWithFirstAsync(string url)
    {
        (HttpStatusCode status, string text) = await Wait.UntilAsync(
            () => SendAsync("POST", $"{url}/ui/lab", """{"Action":"lead","Server":"s1"}"""),
            static response => response.Status is not HttpStatusCode.Conflict);
        Assert.True(status is HttpStatusCode.OK, text);
    }
}
