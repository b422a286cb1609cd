using System.Collections.Concurrent;
using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>A server of a <see cref="RestartingCluster"/>. By default it is a healthy voter.</summary>
internal sealed class RestartingServer(string name, int port)
{
    public string Name => name;

    public int Port => port;

    public string Address => $"127.0.0.1:{port + 1}";

    public int Starts { get; set; }

    public bool Votes { get; set; } = true;

    public bool IsHealthy { get; set; } = true;

    public bool IsInRaft { get; set; } = true;

    public bool Answers { get; set; } = true;

    /// <summary>Whether its next request gets no response, while a minute passes.</summary>
    public bool LosesRequest { get; set; }

    /// <summary>The port to which it redirects all requests, if any.</summary>
    public int? RedirectsTo { get; set; }

    public int Applied { get; set; } = 9;

    public bool HasStartTime { get; set; } = true;

    public bool HasStopCheck { get; set; } = true;
}

/// <summary>
/// Answers the requests of a rolling restart. A server restarts when <see cref="Command"/> has written its name to a file. The
/// clock jumps over every wait of at most a second, so no test takes real time.
/// </summary>
internal sealed class RestartingCluster(string directory) : TimeProvider, IAsyncDisposable
{
    public const string Command = "echo $1 >> restarts";

    private readonly Lock _gate = new();
    private WebApplication _app = null!;
    private int _restarts;
    private long _ticks;
    private volatile Action? _endMinute;

    public RestartingServer[] Servers { get; private set; } = [];

    public string Leader { get; set; } = "s1";

    /// <summary>The restarts and transfers so far.</summary>
    public List<string> Steps { get; } = [];

    /// <summary>The path and the token or login of each request, by server.</summary>
    public ConcurrentQueue<(string Server, string Path, string Credentials)> Requests { get; } = new();

    /// <summary>Called after a server has restarted.</summary>
    public Action<RestartingServer> Restarted { get; set; } = static _ => { };

    public bool RefusesTransfers { get; set; }

    /// <summary>The server that is not safe to stop, if any.</summary>
    public string? Needed { get; set; }

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public async Task StartAsync(int count, bool usesTls = false)
    {
        _app = await TestWeb.ServeAsync(RespondAsync, ports: count, usesTls);
        Servers = [.. _app.Urls.Select(static (url, i) => new RestartingServer($"s{i + 1}", new Uri(url).Port))];
    }

    public override long GetTimestamp() => Interlocked.Read(ref _ticks);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        if (dueTime == TimeSpan.FromMinutes(1))
        {
            _endMinute = () => callback(state);
        }

        // The timeout of a request is no wait.
        bool isShort = dueTime <= TimeSpan.FromSeconds(1) && state is not CancellationTokenSource;
        Interlocked.Add(ref _ticks, isShort ? dueTime.Ticks : 0);
        return base.CreateTimer(callback, state, isShort ? TimeSpan.Zero : Timeout.InfiniteTimeSpan, period);
    }

    public ValueTask DisposeAsync() => _app.DisposeAsync();

    private Task RespondAsync(HttpContext context)
    {
        RestartingServer asked = Servers.Single(server => server.Port == context.Connection.LocalPort);
        IHeaderDictionary headers = context.Request.Headers;
        Requests.Enqueue((asked.Name, $"{context.Request.Path}", $"{headers["X-Nomad-Token"]}{headers.Authorization}"));
        if (asked.RedirectsTo is { } port)
        {
            context.Response.Redirect($"{context.Request.Scheme}://127.0.0.1:{port}{context.Request.Path}");
            return Task.CompletedTask;
        }

        if (!asked.HasStopCheck && context.Request.Path == "/v1/operator/safe-to-stop")
        {
            context.Response.StatusCode = 404;
            return Task.CompletedTask;
        }

        object? body;
        lock (_gate)
        {
            string file = Path.Combine(directory, "restarts");

            // On Windows, echo also writes the space after the name.
            foreach (string name in (File.Exists(file) ? File.ReadAllLines(file)[_restarts..] : []).Select(line => line.Trim()))
            {
                RestartingServer restarted = Servers.Single(server => server.Name == name);
                _restarts++;
                restarted.Starts++;
                Steps.Add(name);
                Restarted(restarted);
            }

            body = asked.Answers ? BodyOf(asked, context.Request) : null;
        }

        if (asked.LosesRequest)
        {
            asked.LosesRequest = false;
            _endMinute!();
            return new TaskCompletionSource().Task.WaitAsync(context.RequestAborted);
        }

        context.Response.StatusCode = body is null ? 500 : 200;
        return context.Response.WriteAsync(body as string ?? (body is null ? "no" : JsonSerializer.Serialize(body)));
    }

    private object? BodyOf(RestartingServer asked, HttpRequest request) => $"{request.Path}".Split('/')[^1] switch
    {
        "self" => new
        {
            config = new
            {
                NodeName = asked.Name,
                Region = "eu.west",
                RaftSim = asked.HasStartTime ? new { StartTime = $"{asked.Starts}" } : new object(),
            },
            member = new { Tags = new { id = $"id-{asked.Name}", build = "0.2.0" } },
            stats = new { raft = new { applied_index = $"{asked.Applied}" } },
        },
        "safe-to-stop" => request.Query["server"] == $"id-{Needed}"
            ? new { Reason = "a reason", SafeToStop = false, Verdict = "NotYet" }
            : new { Reason = "a reason", SafeToStop = true, Verdict = "Safe" },
        "peers" => Servers.Select(static server => server.Address),
        "transfer-leadership" => Transfer($"{request.Query["id"]}"["id-".Length..]),
        _ => new
        {
            Healthy = true,
            Servers = Servers.Where(static server => server.IsInRaft).Select(server => new
            {
                ID = $"id-{server.Name}",
                Node = $"{server.Name}.eu.west",
                server.Address,
                Voter = server.Votes,
                Leader = server.Name == Leader,
                Healthy = server.IsHealthy,
                LastIndex = 9,
            }),
        },
    };

    private string? Transfer(string name)
    {
        Steps.Add($"to:{name}");
        Leader = RefusesTransfers ? Leader : name;
        return RefusesTransfers ? null : """{"To":{}}""";
    }
}
