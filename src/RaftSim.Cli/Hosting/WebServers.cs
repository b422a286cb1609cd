using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Options;
using RaftSim.Cli.Output;
using RaftSim.Cli.Settings;
using RaftSim.Http;
using RaftSim.Http.Control;
using RaftSim.Http.Ui;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Variables;

namespace RaftSim.Cli.Hosting;

/// <summary>
/// The HTTP servers of a command, one per Raft server. They start first, so that a port conflict fails before any data directory
/// is modified. Requests are held until <see cref="AcceptRequests"/>.
/// </summary>
/// <param name="certificates">The certificates for HTTPS; <see langword="null"/> without TLS.</param>
/// <param name="access">The settings of access control.</param>
internal sealed class WebServers(TlsCertificates? certificates, AccessFile access) : IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly TaskCompletionSource _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private IReadOnlyList<WebApplication> _running = [];

    /// <summary>What the user can do if a port is in use.</summary>
    public string PortAdvice { get; init; } = "choose another address, or stop the process that uses it";

    /// <summary>The scheme of all addresses.</summary>
    public string Scheme => certificates is { Options.Http: true } ? Uri.UriSchemeHttps : Uri.UriSchemeHttp;

    /// <summary>The address of each web server, in the order of starting.</summary>
    public IReadOnlyList<string> Addresses => [.. Volatile.Read(ref _running).Select(AddressOf)];

    /// <summary>Starts a web server. Throws <see cref="UsageException"/> if it cannot listen at the address.</summary>
    public async Task StartAsync(
        IOperator server, string listen, SettingValues values, Terminal terminal, ClusterControl? control = null)
    {
        OperatorApiOptions options = ReadOptions(values);
        options.Certificates = certificates;
        WebApplication web = OperatorWebHost.Create(
            server, listen, builder =>
            {
                LineLoggerProvider.Configure(builder.Logging, LineLoggerProvider.LevelOf(values), terminal);
                builder.Services.AddSingleton(Options.Create(options));

                // No handler blocks, so each runs on the pool thread that has read its request, and sends the response itself.
                builder.WebHost.UseSockets(static sockets => sockets.UnsafePreferInlineScheduling = true);
                if (control is not null)
                {
                    builder.Services.AddSingleton(control);
                }
            });
        web.MapVariables(server);
        web.MapMethods(
            "/ready", [HttpMethods.Get, HttpMethods.Head, HttpMethods.Options], context => HandleReadinessAsync(server, context));
        if (control is not null)
        {
            web.MapGroup(UiVariables.ControlPrefix).MapVariables(new FailoverOperator(server, control));
        }

        web.Use(next => context => _ready.Task.IsCompleted ? next(context) : DeferAsync(next, context));
        try
        {
            await web.StartAsync();
        }
        catch (Exception e) when (e is IOException or SocketException or UnauthorizedAccessException)
        {
            await web.DisposeAsync();
            string reason = e is AddressInUseException || e.InnerException is AddressInUseException
                ? $"is in use; {PortAdvice}"
                : $"cannot be listened on: {(e.InnerException ?? e).Message}";
            throw new UsageException($"HTTP address {listen} of {server.Name}: {reason}", e);
        }

        lock (_gate)
        {
            Volatile.Write(ref _running, [.. _running, web]);
        }
    }

    /// <summary>Releases held requests, now that the Raft servers accept them.</summary>
    public void AcceptRequests() => _ready.TrySetResult();

    /// <summary>Stops listening immediately. The task completes when the in-flight requests have finished.</summary>
    public Task StopAsync() => Task.WhenAll(_running.Select(web => web.StopAsync()));

    /// <summary>Stops all web servers.</summary>
    public async ValueTask DisposeAsync()
    {
        AcceptRequests();
        await StopAsync();
        foreach (WebApplication web in _running)
        {
            await web.DisposeAsync();
        }
    }

    // Unlike Nomad's /v1/agent/health, this succeeds only once the server has caught up and has its vote, so that a rolling
    // update keeps quorum.
    private static async Task HandleReadinessAsync(IOperator server, HttpContext context)
    {
        // A server of the local cluster has no host before its first start.
        ServerHost? host = server is LocalServer local ? local.Host : (ServerHost)server;
        HealthCheckResult result = HealthCheckResult.Unhealthy();
        if (host is not null)
        {
            RaftHealthCheck check = new(host);
            result =
                await check.CheckHealthAsync(new() { Registration = new("raft", check, null, null) }, context.RequestAborted);
        }

        int status = result.Status is HealthStatus.Unhealthy ? StatusCodes.Status503ServiceUnavailable : StatusCodes.Status200OK;

        // Any other description names servers, and this endpoint is unauthenticated.
        string cause = result.Status is HealthStatus.Unhealthy && host?.Status.OutsideError is { } outside
            ? $": {ErrorPrefix.CausesOf(outside.Text)}"
            : "";
        await Results.Text($"{result.Status}{cause}", statusCode: status).ExecuteAsync(context);
    }

    private async Task DeferAsync(RequestDelegate next, HttpContext context)
    {
        await _ready.Task;
        await next(context);
    }

    private OperatorApiOptions ReadOptions(SettingValues values)
    {
        OperatorApiOptions options = new();
        ServerSettings.Set(values, options);
        ServerSettings.Set(values, options.Limits);
        values.ThrowIfInvalid(options.Limits);
        access.Apply(options.Access);
        string origins = values.TextOrNull(KnownSettings.HttpAllowedOrigins) ?? "";
        foreach (string origin in origins.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            options.AllowedOrigins.Add(origin);
        }

        return options.Problems() is []
            ? options
            : throw values.Invalid(
                KnownSettings.HttpAllowedOrigins, "each must be * or SCHEME://HOST[:PORT] such as https://ops.example");
    }

    private static string AddressOf(WebApplication web) => new Uri(web.Urls.First()).Authority;
}
