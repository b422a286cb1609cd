using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using RaftSim.Http.Access;
using RaftSim.Http.Ui;
using RaftSim.Runtime;
using RaftSim.Server;
using static RaftSim.Http.ApiCalls;

namespace RaftSim.Http.Lab;

/// <summary><c>/ui/lab</c>: lists the servers of a lab and executes actions on them.</summary>
internal sealed class LabApi(ApiCalls calls, BodyReader bodies, ClusterLab lab)
{
    private const string Example = """must be an object such as {"Action":"kill","Server":"s2"}""";

    private static readonly SortedDictionary<string, LabAction> _actions = new(StringComparer.Ordinal)
    {
        ["kill"] = LabAction.Kill,
        ["start"] = LabAction.Start,
        ["pause"] = LabAction.Pause,
        ["resume"] = LabAction.Resume,
        ["cut-off"] = LabAction.CutOff,
        ["reconnect"] = LabAction.Reconnect,
        ["add"] = LabAction.Add,
        ["lead"] = LabAction.Lead,
    };

    /// <summary><c>GET</c> returns the servers' states. <c>POST</c> executes an action and returns the same response.</summary>
    public Task LabAsync(HttpContext context) => calls.ServeAsync(context, request => request.Method switch
    {
        "GET" => Task.FromResult(Refusal(request) ?? Servers(request)),
        "POST" => ActAsync(request),
        _ => Task.FromResult(WrongMethod),
    });

    private async Task<Answer> ActAsync(ApiRequest request)
    {
        if (Refusal(request) is { } refusal)
        {
            return refusal;
        }

        (Answer? error, LabAction action, LocalServer? server) =
            await bodies.ReadAsync(request.Context, Read).ConfigureAwait(false);
        if (error is not null)
        {
            return error.Value;
        }

        string? reason = await lab.ActAsync(action, server, request.Context.RequestAborted).ConfigureAwait(false);
        return reason is null ? Servers(request) : Answer.Error(StatusCodes.Status409Conflict, reason);
    }

    private (Answer? Error, LabAction Action, LocalServer? Server) Read(Body body)
    {
        if (body.Fault is { } fault)
        {
            return fault.Status == StatusCodes.Status400BadRequest
                ? Wrong($"Request body: {Example}")
                : Wrong(fault.Reason, fault.Status);
        }

        LabBody? asked;
        try
        {
            asked = JsonSerializer.Deserialize(body.Bytes.Span, PageJson.Default.LabBody);
        }
        catch (JsonException)
        {
            return Wrong($"Request body: {Example}");
        }

        if (asked?.Action is null)
        {
            return Wrong($"Request body: {Example}");
        }

        if (!_actions.TryGetValue(asked.Action, out LabAction action))
        {
            return Wrong($"Action {GoText.Quote(asked.Action)}: must be {string.Join(", ", _actions.Keys)}");
        }

        IReadOnlyList<LocalServer> servers = lab.Servers;
        ServerLabel[] labels = [.. servers.Select(static known =>
            new ServerLabel($"{known.Status.Id.Value}", $"{known.Name}.{known.Region}", known.Address.ToString(), known.Region))];
        LocalServer? server = new ServerChoice(asked.Server ?? "", labels).Server is { } meant
            ? servers[Array.IndexOf(labels, meant)]
            : null;
        return server is null && action != LabAction.Add
            ? Wrong($"Server {GoText.Quote(asked.Server ?? "")}: must be "
                + string.Join(", ", servers.Select(static known => known.Name)))
            : (null, action, server);

        static (Answer? Error, LabAction Action, LocalServer? Server) Wrong(
            string reason, int status = StatusCodes.Status400BadRequest) => (Answer.Error(status, reason), default, null);
    }

    private Answer Servers(ApiRequest request) => Json(request, json =>
    {
        json.BeginObject();
        json.Name("Servers");
        json.Array(lab.Servers, server =>
        {
            json.BeginObject();
            json.Text("Name", server.Name);
            json.Text("Http", lab.HttpOf(server));
            json.Text("State", server.State switch
            {
                LocalServerState.Running => "running",
                LocalServerState.Paused => "paused",
                LocalServerState.CutOff => "cut-off",
                _ => "stopped",
            });
            json.EndObject();
        });
        json.Bool("CanAdd", lab.CanAdd);
        json.EndObject();
    });
}

/// <summary>The body of a request to the lab.</summary>
internal sealed record LabBody(string? Action, string? Server);

/// <summary>Maps the lab's endpoint.</summary>
internal static class LabEndpoints
{
    /// <summary>
    /// Maps <c>/ui/lab</c> if a lab is registered. Returns the server for the web UI to poll: the given one, with failover to
    /// another while it is killed.
    /// </summary>
    public static IOperator MapClusterLab(this IEndpointRouteBuilder endpoints, IOperator server)
    {
        if (endpoints.ServiceProvider.GetService<ClusterLab>() is not { } lab)
        {
            return server;
        }

        AnyServer any = new(server, lab);
        ApiCalls calls = OperatorEndpoints.CallsOf(endpoints, any, nameof(MapClusterLab));
        HttpLimits limits = endpoints.ServiceProvider.GetService<IOptions<OperatorApiOptions>>()?.Value.Limits ?? new();
        LabApi api = new(calls, new BodyReader(limits), lab);
        endpoints.MapGroup("").Serve("/ui/lab", api.LabAsync, AccessRights.OperatorRead, AccessRights.OperatorWrite);
        return any;
    }
}
