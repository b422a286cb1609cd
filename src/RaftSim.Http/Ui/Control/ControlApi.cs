using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using RaftSim.Http.Access;
using RaftSim.Http.Ui;
using RaftSim.Runtime;
using RaftSim.Server;
using static RaftSim.Http.ApiPipeline;

namespace RaftSim.Http.Control;

/// <summary><c>/ui/lab</c>: lists the servers of a local cluster and executes actions on them.</summary>
internal sealed class ControlApi(ApiPipeline pipeline, BodyReader bodies, ClusterControl control)
{
    private const string ExpectedBody = """must be an object such as {"Action":"kill","Server":"s2"}""";

    private static readonly SortedDictionary<string, ControlAction> _actions = new(StringComparer.Ordinal)
    {
        ["kill"] = ControlAction.Kill,
        ["start"] = ControlAction.Start,
        ["pause"] = ControlAction.Pause,
        ["resume"] = ControlAction.Resume,
        ["cut-off"] = ControlAction.Partition,
        ["reconnect"] = ControlAction.Reconnect,
        ["add"] = ControlAction.Add,
        ["lead"] = ControlAction.TransferLeadership,
    };

    /// <summary><c>GET</c> returns the servers' states. <c>POST</c> executes an action and returns the same response.</summary>
    public Task HandleAsync(HttpContext context) => pipeline.ServeAsync(context, request => request.Method switch
    {
        "GET" => Task.FromResult(Rejection(request) ?? Servers(request)),
        "POST" => ExecuteAsync(request),
        _ => Task.FromResult(WrongMethod),
    });

    private async Task<ApiResult> ExecuteAsync(ApiRequest request)
    {
        if ((Rejection(request) ?? WriteCheck.Refusal(request)) is { } rejection)
        {
            return rejection;
        }

        (ApiResult? error, ControlAction action, LocalServer? server) =
            await bodies.ReadAsync(request.Context, Read).ConfigureAwait(false);
        if (error is not null)
        {
            return error.Value;
        }

        string? reason = await control.ExecuteAsync(action, server, request.Context.RequestAborted).ConfigureAwait(false);
        return reason is null ? Servers(request) : ApiResult.Error(StatusCodes.Status409Conflict, reason);
    }

    private (ApiResult? Error, ControlAction Action, LocalServer? Server) Read(Body body)
    {
        if (body.ReadError is { } readError)
        {
            return readError.Status == StatusCodes.Status400BadRequest
                ? Invalid($"Request body: {ExpectedBody}")
                : Invalid(readError.Reason, readError.Status);
        }

        ControlBody? parsed;
        try
        {
            parsed = JsonSerializer.Deserialize(body.Bytes.Span, UiJsonContext.Default.ControlBody);
            _ = RawJson.TryFind(body.Bytes, out RawJson json, out _);
            new RequestFields(json, "the body").RejectUnknown(nameof(ControlBody.Action), nameof(ControlBody.Server));
        }
        catch (FormatException e)
        {
            return Invalid(e.Message);
        }
        catch (JsonException)
        {
            return Invalid($"Request body: {ExpectedBody}");
        }

        if (parsed?.Action is null)
        {
            return Invalid($"Request body: {ExpectedBody}");
        }

        if (!_actions.TryGetValue(parsed.Action, out ControlAction action))
        {
            return Invalid($"Action {GoText.Quote(parsed.Action)}: must be {string.Join(", ", _actions.Keys)}");
        }

        IReadOnlyList<LocalServer> servers = control.Servers;
        ServerLabel[] labels = [.. servers.Select(static candidate =>
            new ServerLabel($"{candidate.Status.Id.Value}", $"{candidate.Name}.{candidate.Region}", candidate.Address.ToString(),
                candidate.Region))];
        LocalServer? server = new ServerSelector(parsed.Server ?? "", labels).Server is { } match
            ? servers[Array.IndexOf(labels, match)]
            : null;
        return server is null && action != ControlAction.Add
            ? Invalid($"Server {GoText.Quote(parsed.Server ?? "")}: must be "
                + string.Join(", ", servers.Select(static candidate => candidate.Name)))
            : (null, action, server);

        static (ApiResult? Error, ControlAction Action, LocalServer? Server) Invalid(
            string reason, int status = StatusCodes.Status400BadRequest) => (ApiResult.Error(status, reason), default, null);
    }

    private ApiResult Servers(ApiRequest request) => Json(request, json =>
    {
        json.BeginObject();
        json.Name("Servers");
        json.Array(control.Servers, server =>
        {
            json.BeginObject();
            json.Text("Name", server.Name);
            json.Text("Http", control.HttpAddressOf(server));
            json.Text("State", server.State switch
            {
                LocalServerState.Running => "running",
                LocalServerState.Paused => "paused",
                LocalServerState.CutOff => "cut-off",
                _ => "stopped",
            });
            json.EndObject();
        });
        json.Bool("CanAdd", control.CanAdd);
        json.EndObject();
    });
}

/// <summary>The body of a request to the control API.</summary>
internal sealed record ControlBody(string? Action, string? Server);

/// <summary>Maps the control API's endpoint.</summary>
internal static class ControlEndpoints
{
    /// <summary>
    /// Maps <c>/ui/lab</c> if a <see cref="ClusterControl"/> is registered. Returns the server for the web UI to poll: the given
    /// one, with failover to another while it is killed.
    /// </summary>
    public static IOperator MapClusterControl(this IEndpointRouteBuilder endpoints, IOperator server)
    {
        if (endpoints.ServiceProvider.GetService<ClusterControl>() is not { } control)
        {
            return server;
        }

        FailoverOperator failover = new(server, control);
        ApiPipeline pipeline = OperatorEndpoints.CreatePipeline(endpoints, failover, nameof(MapClusterControl));
        HttpLimits limits = endpoints.ServiceProvider.GetService<IOptions<OperatorApiOptions>>()?.Value.Limits ?? new();
        ControlApi api = new(pipeline, new BodyReader(limits), control);
        EndpointGuard.MapGroup(endpoints, nameof(MapClusterControl))
            .Serve("/ui/lab", api.HandleAsync, AclPermissions.OperatorRead, AclPermissions.OperatorWrite);
        return failover;
    }
}
