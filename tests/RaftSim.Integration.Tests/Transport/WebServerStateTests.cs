using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using RaftSim.Http;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>Tests how a server without <see cref="RaftWebSocketOptions.UseTls"/> decides by its web server's bindings.</summary>
[Vetted]
public sealed class WebServerStateTests
{
    [Theory]
    [InlineData("192.0.2.1:5001", "https://192.0.2.1:5001", "HTTPS")]
    [InlineData("192.0.2.1:5001", "http://192.0.2.1:5001", "refused")]
    [InlineData("192.0.2.1:5001", "http://192.0.2.1:5001;https://192.0.2.1:5002", "refused")]
    [InlineData("192.0.2.1:5001", "https://192.0.2.1:5001;http://127.0.0.1:5001", "HTTPS")]
    [InlineData("s0.invalid:5001", "https://192.0.2.1:5001;http://127.0.0.1:5001", "HTTPS")]
    [InlineData("127.0.0.1:5001", "https://192.0.2.1:5001;http://127.0.0.1:5001", "plain HTTP")]
    public async Task A_server_is_refused_only_if_its_port_serves_no_https(string address, string bindings, string expected)
    {
        // The application never starts, so it binds nothing.
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore();
        await using WebApplication app = builder.Build();
        Array.ForEach(bindings.Split(';'), app.Urls.Add);
        WebServerState state = new(app.Services);

        string scheme = state.UsesTls(new(), new(address)) ? "HTTPS" : "plain HTTP";

        Assert.Equal(expected, state.LacksTls(new(), new(address)) ? "refused" : scheme);
    }
}
