using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Http.Access;

/// <summary>The API of one server with access control. Requests carry the first management token by default.</summary>
internal sealed class GuardedApi(ApiServer api, ServerHost? own) : IAsyncDisposable
{
    public const string Manager = "2b778dd9-f5f1-4f29-b4b4-9a5fa948757a";

    public const string Reads = "operator { policy = \"read\" }";

    /// <summary>Starts a server of its own, and creates the first token.</summary>
    public static async Task<GuardedApi> SingleAsync(
        Func<IOperator, IOperator>? wrap = null, Action<IServiceCollection>? add = null)
    {
        ServerHost host = TestBed.Single(new SumMachine());
        await host.StartAsync();
        IOperator server = wrap?.Invoke(host) ?? host;
        GuardedApi api = new(await ApiServer.StartAsync(server, options => options.Access.Enabled = true, add: add), host);
        Assert.Equal(200, (await api.BootstrapAsync()).Status);
        return api;
    }

    public static async Task<GuardedApi> OfAsync(IOperator server) =>
        new(await ApiServer.StartAsync(server, options => options.Access.Enabled = true), null);

    public void BeginToStop() => api.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();

    public Task<Reply> BootstrapAsync() => PutAsync("bootstrap", new { BootstrapSecret = Manager });

    /// <summary>Sends a request. A path without a leading slash is below <c>/v1/acl/</c>.</summary>
    public Task<Reply> SendAsync(string method, string path, string secret = Manager, string? body = null) => api
        .SendAsync(method, path.StartsWith('/') ? path : "/v1/acl/" + path, body, ("X-Nomad-Token", secret))
        .DefaultTimeout();

    /// <summary>Sends a request whose content follows only once the server has checked the token, and reads.</summary>
    public async Task<Reply> SendAsync(HttpMethod method, string path, string secret, HttpContent content)
    {
        using HttpRequestMessage request = new(method, path) { Headers = { { "X-Nomad-Token", secret } }, Content = content };
        request.Headers.ExpectContinue = true;
        return await api.SendAsync(request).DefaultTimeout();
    }

    public Task<Reply> GetAsync(string path, string secret = Manager) => SendAsync("GET", path, secret);

    public Task<Reply> PutAsync(string path, object body) =>
        SendAsync("PUT", path, body: body as string ?? JsonSerializer.Serialize(body));

    public Task<Reply> PutPolicyAsync(string name, string rules = Reads) => PutAsync(
        "policy/" + name, $$"""{"Name":"{{name}}","Rules":"{{rules.Replace("\"", "\\\"", StringComparison.Ordinal)}}"}""");

    /// <summary>Creates a client token.</summary>
    public async Task<(string Accessor, string Secret)> NewTokenAsync(string policy = "ops", string ttl = "", string name = "")
    {
        Reply reply = await PutAsync(
            "token", new { Name = name, Type = "client", Policies = (string[])[policy], ExpirationTTL = ttl });
        Assert.True(reply.Status == 200, reply.Text);
        return (TextOf(reply, "AccessorID"), TextOf(reply, "SecretID"));
    }

    public static string TextOf(Reply reply, string name) => $"{JsonNode.Parse(reply.Bytes)![name]}";

    /// <summary>Returns one member of each element of a list, separated by spaces.</summary>
    public static string AllOf(Reply reply, string name = "Name") =>
        string.Join(' ', JsonNode.Parse(reply.Bytes)!.AsArray().Select(one => one![name]));

    public async ValueTask DisposeAsync()
    {
        await api.DisposeAsync();
        await (own?.DisposeAsync() ?? ValueTask.CompletedTask);
    }
}
