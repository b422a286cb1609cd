using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>A web server for the replies that a real cluster gives only in rare moments.</summary>
internal sealed class ScriptedServer : IAsyncDisposable
{
    /// <summary>Stands for the reply of <see cref="SuccessFor"/>.</summary>
    public const string Success = "200 success";

    private readonly ConcurrentQueue<string> _requests = new();
    private WebApplication _web = null!;

    /// <summary>Its address.</summary>
    public string Url => _web.Urls.Single();

    /// <summary>The option that names this server.</summary>
    public string Option => "-address=" + Url;

    /// <summary>Each request so far, as "METHOD PATH BODY".</summary>
    public string[] Requests => [.. _requests];

    /// <summary>Starts a server. The function returns "STATUS BODY" for a request, or null to leave it unanswered.</summary>
    public static async Task<ScriptedServer> StartAsync(Func<string, string?> response)
    {
        ScriptedServer server = new();
        server._web = await TestWeb.ServeAsync(context => server.RespondAsync(context, response));
        return server;
    }

    /// <summary>Starts a server that gives these replies in turn, and then none.</summary>
    public static Task<ScriptedServer> StartAsync(params string[] replies)
    {
        ConcurrentQueue<string> left = new(replies);
        return StartAsync(_ => left.TryDequeue(out string? reply) ? reply : null);
    }

    /// <summary>Returns a variable with the index 7, which has the lock that the request acquires or renews.</summary>
    public static string SuccessFor(string request)
    {
        string[] parts = request.Split(' ', 3);
        string[] target = parts[1]["/v1/var/".Length..].Split('?', '&');
        JsonObject variable = new() { ["Namespace"] = "default", ["Path"] = target[0], ["CreateIndex"] = 7, ["ModifyIndex"] = 7 };
        if (target is [_, "lock-acquire" or "lock-renew", ..])
        {
            variable["Lock"] = JsonNode.Parse(parts[2])!["Lock"]!.DeepClone();
        }

        return "200 " + variable.ToJsonString();
    }

    public ValueTask DisposeAsync() => _web.DisposeAsync();

    private async Task RespondAsync(HttpContext context, Func<string, string?> response)
    {
        using StreamReader body = new(context.Request.Body);
        string request = $"{context.Request.Method} {context.Request.Path}{context.Request.QueryString} "
            + await body.ReadToEndAsync(context.RequestAborted);
        string? reply = "404 ";
        if (context.Request.Path != "/ui/lab")
        {
            _requests.Enqueue(request);
            reply = response(request);
        }

        reply = reply is Success ? SuccessFor(request) : reply;
        reply ??= await new TaskCompletionSource<string>().Task.WaitAsync(context.RequestAborted);
        context.Response.StatusCode = int.Parse(reply[..3], null);
        context.Response.Headers["X-Nomad-Index"] = context.Response.StatusCode is 204 ? "7" : null;
        if (reply.Length > 4)
        {
            await context.Response.WriteAsync(reply[4..], context.RequestAborted);
        }
    }
}
