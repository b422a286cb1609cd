using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using RaftSim.Http.Access;

namespace RaftSim.Http.Ui;

/// <summary>
/// The handler of <c>GET /ui/state</c>: returns the web UI's data once, or streams it as server-sent events while the page is
/// open.
/// </summary>
/// <param name="api">The request handling shared by all endpoints.</param>
/// <param name="poller">Polls the cluster.</param>
/// <param name="stopping">Cancelled when the web server stops, so that open streams do not delay its shutdown.</param>
internal sealed class UiStateEndpoint(ApiPipeline api, ClusterPoller poller, CancellationToken stopping)
{
    private const string EventStream = "text/event-stream";

    // Tells the page that only the check of its token has failed, so that a token from the server's settings would help.
    private const string UncheckedHeader = "X-RaftSim-Token-Unchecked";

    /// <summary>Handles a request.</summary>
    public Task StateAsync(HttpContext context) => api.ServeAsync(context, async request =>
    {
        if (request.Method is not "GET")
        {
            return ApiPipeline.WrongMethod;
        }

        if (request.Denial is { } denial)
        {
            if (denial.Status != StatusCodes.Status403Forbidden && AccessControl.OutsideErrorOf(request.Server) is null)
            {
                context.Response.Headers[UncheckedHeader] = "true";
            }

            return denial;
        }

        if (context.Request.Headers.Accept.ToString().Contains(EventStream, StringComparison.Ordinal))
        {
            return BlockingQuery.Admit(context, api.Access.Identify(context))
                ?? ApiResult.Stream(EventStream, (response, aborted) => StreamAsync(request, response, aborted));
        }

        Observation observation = await poller.GetCurrentAsync(context.RequestAborted).ConfigureAwait(false);
        return ApiResult.Json([
            .. "{\"Access\":"u8, .. AccessOf(request), .. ",\"Now\":"u8, .. observation.Current, .. ",\"Past\":"u8,
                .. observation.History, .. "}"u8,
        ]);
    });

    private async Task StreamAsync(ApiRequest request, HttpResponse response, CancellationToken aborted)
    {
        // Otherwise nginx delays the events until its buffer is full.
        response.Headers["X-Accel-Buffering"] = "no";
        using CancellationTokenSource linked = CancellationTokenSource.CreateLinkedTokenSource(aborted, stopping);
        int? sentVersion = null;
        byte[] access = [];
        try
        {
            await foreach (Observation observation in poller.SubscribeAsync(linked.Token).ConfigureAwait(false))
            {
                request = await api.RequestOfAsync(request.Context, request.Server).ConfigureAwait(false);
                if (request.Denial is not null)
                {
                    return;
                }

                byte[] currentAccess = AccessOf(request);
                if (!access.AsSpan().SequenceEqual(currentAccess))
                {
                    access = currentAccess;
                    await SendAsync("Access", access).ConfigureAwait(false);
                }

                if (sentVersion != observation.HistoryVersion)
                {
                    sentVersion = observation.HistoryVersion;
                    await SendAsync("Past", observation.History).ConfigureAwait(false);
                }

                await SendAsync("Now", observation.Current).ConfigureAwait(false);
                await response.Body.FlushAsync(linked.Token).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (linked.IsCancellationRequested)
        {
            // The client disconnected, or the web server is stopping.
        }

        async Task SendAsync(string name, byte[] json)
        {
            byte[] member = Encoding.ASCII.GetBytes(name);
            byte[] message = [.. "data: {\""u8, .. member, .. "\":"u8, .. json, .. "}\n\n"u8];
            await response.Body.WriteAsync(message, linked.Token).ConfigureAwait(false);
        }
    }

    private byte[] AccessOf(ApiRequest request) => JsonSerializer.SerializeToUtf8Bytes(
        new AccessView(
            api.RequiresToken,
            MayConfigure: request.Has(AclPermissions.OperatorWrite),
            MayManage: request.Has(AclPermissions.Management),
            MayJoin: request.Has(AclPermissions.AgentWrite),
            HasLab: request.Context.RequestServices.GetService<EndpointDataSource>()?.Endpoints
                .Any(static endpoint => endpoint.DisplayName is "/ui/lab") == true,
            Variables: UiVariables.RootOf(request.Context)),
        UiJsonContext.Default.AccessView);
}
