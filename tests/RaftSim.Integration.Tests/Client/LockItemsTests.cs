using System.Net;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.DependencyInjection;
using RaftSim.Client;
using RaftSim.Integration.Tests.Http;
using RaftSim.Integration.Tests.Variables;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Client;

/// <summary>Tests the acquisition of a lock with items against a real server, with a network that interferes.</summary>
public sealed class LockItemsTests : IAsyncLifetime
{
    private static readonly LockOptions _withItems = new() { Ttl = TimeSpan.FromHours(1), Items = Items("holder") };

    private ServerHost _host = null!;
    private ApiServer _api = null!;
    private ClusterClient _direct = null!;

    public async Task InitializeAsync()
    {
        _host = await VariableApiTests.SingleAsync();
        _api = await ApiServer.StartAsync(_host);
        _direct = ClientWith(static _ => Task.FromResult<HttpResponseMessage?>(null));
    }

    public async Task DisposeAsync()
    {
        _direct.Dispose();
        await _api.DisposeAsync();
        await _host.DisposeAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_late_request_replaces_no_newer_items(bool exists)
    {
        if (exists)
        {
            await _direct.PutVariableAsync("a", Items("older"));
        }

        (string Path, string Body)? delayed = null;
        using ClusterClient client = ClientWith(async request =>
        {
            if (delayed is not null || !IsAcquisition(request))
            {
                return null;
            }

            delayed = (request.RequestUri!.PathAndQuery, await request.Content!.ReadAsStringAsync());
            return new(HttpStatusCode.GatewayTimeout);
        });
        await (await client.LockAsync("a", _withItems)).DisposeAsync();
        await _direct.PutVariableAsync("a", Items("newer"));

        Assert.Equal(409, (await _api.SendAsync("PUT", delayed!.Value.Path, delayed.Value.Body)).Status);

        await using VariableLock? next = await _direct.TryLockAsync("a");
        Assert.NotNull(next);
        Assert.Equal(Items("newer"), (await _direct.GetVariableAsync("a"))!.Items);
    }

    [Theory]
    [InlineData("written")]
    [InlineData("deleted")]
    [InlineData("locked by a copy of the request")]
    public async Task A_change_after_the_read_does_not_look_like_another_holder(string change)
    {
        await _direct.PutVariableAsync("a", Items("older"));
        int acquisitions = 0;
        using ClusterClient client = ClientWith(async request =>
        {
            if (IsAcquisition(request) && ++acquisitions == 1)
            {
                await (change switch
                {
                    "written" => _direct.PutVariableAsync("a", Items("newer")),
                    "deleted" => _direct.DeleteVariableAsync("a"),
                    _ => _api.SendAsync("PUT", request.RequestUri!.PathAndQuery, await request.Content!.ReadAsStringAsync()),
                });
            }

            return null;
        });

        await using VariableLock? held = await client.TryLockAsync("a", options: _withItems);

        Assert.Equal((true, 2), (held?.IsHeld, acquisitions));
        Assert.Equal(_withItems.Items, (await _direct.GetVariableAsync("a"))!.Items);
    }

    [Fact]
    public async Task A_token_that_may_not_read_gets_the_lock_only_when_it_is_free()
    {
        using ClusterClient client = ClientWith(static request => Task.FromResult<HttpResponseMessage?>(
            request.Method == HttpMethod.Get
                ? new(HttpStatusCode.Forbidden) { Content = new StringContent("Permission denied") }
                : null));
        await using (await _direct.LockAsync("a", _withItems with { Items = Items("other") }))
        {
            Assert.Null(await client.TryLockAsync("a", options: _withItems));
        }

        await using VariableLock? held = await client.TryLockAsync("a", options: _withItems);

        Assert.NotNull(held);
        Assert.Equal(_withItems.Items, (await _direct.GetVariableAsync("a"))!.Items);
    }

    private static Dictionary<string, string> Items(string value) => new(StringComparer.Ordinal) { ["k"] = value };

    private static bool IsAcquisition(HttpRequestMessage request) =>
        request.RequestUri!.Query.StartsWith("?lock-acquire", StringComparison.Ordinal);

    // The function returns its own response, or null to pass the request on.
    private ClusterClient ClientWith(Func<HttpRequestMessage, Task<HttpResponseMessage?>> intercept)
    {
        TestServer server = (TestServer)_api.Services.GetRequiredService<IServer>();
        return new(new ClusterClientOptions
        {
            Address = "http://localhost", Handler = () => new Interceptor(intercept) { InnerHandler = server.CreateHandler() },
        });
    }

    private sealed class Interceptor(Func<HttpRequestMessage, Task<HttpResponseMessage?>> intercept) : DelegatingHandler
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken) =>
            await intercept(request) ?? await base.SendAsync(request, cancellationToken);
    }
}
