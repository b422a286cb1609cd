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
/// <param name="calls">The request handling shared by all endpoints.</param>
/// <param name="watch">Polls the cluster.</param>
/// <param name="stopping">Cancelled when the web server stops, so that open streams do not delay its shutdown.</param>
internal sealed class PageState(ApiCalls calls, ClusterWatch watch, CancellationToken stopping)
{
    private const string EventStream = "text/event-stream";

    /// <summary>Handles a request.</summary>
    public Task StateAsync(HttpContext context) => calls.ServeAsync(context, async request =>
    {
        if (request.Method is not "GET")
        {
            return ApiCalls.WrongMethod;
        }

        if (request.Denial is { } denial)
        {
            return denial;
        }

        if (context.Request.Headers.Accept.ToString().Contains(EventStream, StringComparison.Ordinal))
        {
            return ConnectionPlaces.RefusalToWait(context, calls.Access.Identify(context))
                ?? Answer.Stream(EventStream, (response, gone) => StreamAsync(request, response, gone));
        }

        Sight sight = await watch.NowAsync(context.RequestAborted).ConfigureAwait(false);
        return Answer.Json([
            .. "{\"Access\":"u8, .. AccessOf(request), .. ",\"Now\":"u8, .. sight.Now, .. ",\"Past\":"u8, .. sight.Past, .. "}"u8,
        ]);
    });

    private async Task StreamAsync(ApiRequest request, HttpResponse response, CancellationToken gone)
    {
        response.Headers.CacheControl = "no-store";

        // Otherwise nginx delays the events until its buffer is full.
        response.Headers["X-Accel-Buffering"] = "no";
        using CancellationTokenSource ended = CancellationTokenSource.CreateLinkedTokenSource(gone, stopping);
        int? past = null;
        byte[] access = [];
        try
        {
            await foreach (Sight sight in watch.AllAsync(ended.Token).ConfigureAwait(false))
            {
                request = await calls.RequestOfAsync(request.Context, request.Server).ConfigureAwait(false);
                if (request.Denial is not null)
                {
                    return;
                }

                byte[] allowed = AccessOf(request);
                if (!access.AsSpan().SequenceEqual(allowed))
                {
                    access = allowed;
                    await SendAsync("Access", access).ConfigureAwait(false);
                }

                if (past != sight.PastVersion)
                {
                    past = sight.PastVersion;
                    await SendAsync("Past", sight.Past).ConfigureAwait(false);
                }

                await SendAsync("Now", sight.Now).ConfigureAwait(false);
                await response.Body.FlushAsync(ended.Token).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (ended.IsCancellationRequested)
        {
            // The client disconnected, or the web server is stopping.
        }

        async Task SendAsync(string name, byte[] json)
        {
            byte[] member = Encoding.ASCII.GetBytes(name);
            byte[] message = [.. "data: {\""u8, .. member, .. "\":"u8, .. json, .. "}\n\n"u8];
            await response.Body.WriteAsync(message, ended.Token).ConfigureAwait(false);
        }
    }

    private byte[] AccessOf(ApiRequest request) => JsonSerializer.SerializeToUtf8Bytes(
        new AccessView(
            calls.NeedTokens,
            MayConfigure: request.Has(AccessRights.OperatorWrite),
            MayManage: request.Has(AccessRights.Management),
            HasLab: request.Context.RequestServices.GetService<EndpointDataSource>()?.Endpoints
                .Any(static endpoint => endpoint.DisplayName is "/ui/lab") == true,
            Variables: PageVariables.RootOf(request.Context)),
        PageJson.Default.AccessView);
}
