using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using RaftSim.Http.Access;
using RaftSim.Integration.Tests.Transport;

namespace RaftSim.Integration.Tests.Http.Access;

/// <summary>Tests what the log says of denied requests.</summary>
public sealed class AccessLogTests
{
    private readonly ListeningLogger _logger = new();

    [Fact]
    public async Task A_denied_request_is_logged_without_secrets()
    {
        await using GuardedApi api = await GuardedApi.SingleAsync(add: Listen);
        (string accessor, string secret) = await api.NewTokenAsync(name: "a\n\u001b[2J");
        (string old, string expired) = await api.NewTokenAsync(ttl: "1ns");
        await api.SendAsync("DELETE", $"token/{secret}?x={secret}", secret);
        await api.GetAsync("/v1/agent/self", expired);
        await api.GetAsync("/ui/state", "mistyped");
        await api.GetAsync("tokens", "");
        await api.GetAsync("tokens");
        Assert.Equal(
            [
                "Warning: Denied DELETE /v1/acl/token/* from a client: its token \"a\\n\\x1b[2J\" "
                + $"({accessor}) lacks the permission",
                $"Warning: Denied GET /v1/agent/self from a client: its token \"\" ({old}) has expired",
                "Warning: Denied GET /ui/state from a client: its token is unknown",
                "Warning: Denied GET /v1/acl/tokens from a client: it has no token",
            ],
            _logger.Lines);
    }

    [Fact]
    public void A_flood_is_counted()
    {
        ServiceCollection services = new();
        Listen(services);
        using ServiceProvider provider = services.BuildServiceProvider();
        FakeTimeProvider time = new();
        AccessLog log = new(time);
        DefaultHttpContext context = new() { RequestServices = provider };
        for (int i = 0; i < 100; i++)
        {
            log.Denied(context, "early");
        }

        Assert.Equal(6, _logger.Lines.Count);
        time.Advance(TimeSpan.FromMinutes(1));
        log.Denied(context, "late");
        Assert.Equal("Warning: 95 denied requests were counted and not logged", _logger.Lines[6]);
        Assert.EndsWith("late", _logger.Lines[7], StringComparison.Ordinal);
    }

    private void Listen(IServiceCollection services) =>
        services.AddLogging(logging => logging.AddProvider(_logger.AsProvider()).SetMinimumLevel(LogLevel.Warning));
}
