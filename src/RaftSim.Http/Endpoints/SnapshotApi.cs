using System.Security.Cryptography;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;
using RaftSim.Http.Access;
using RaftSim.Runtime;
using RaftSim.Server;
using static RaftSim.Http.ApiPipeline;

namespace RaftSim.Http;

/// <summary>
/// <c>/v1/operator/snapshot</c>: saves and restores snapshot archives of the replicated state, buffered in a temporary file
/// rather than in memory. A client that accepts <see cref="ArchiveFrames"/> gets progress reports, and its saves need no such
/// file.
/// </summary>
internal sealed class SnapshotApi(ApiPipeline api)
{
    private const string DigestPrefix = "sha-256=";
    private const int BufferBytes = 256 << 10;

    // A cluster executes only one restore at a time, but each upload needs a temporary file, and memory for its validation.
    private const int RestoresMax = 4;

    private int _restores;

    /// <summary>Maps the routes and their required permissions.</summary>
    public void MapTo(RouteGroupBuilder group) =>
        group.Serve("/v1/operator/snapshot", SnapshotAsync, AclPermissions.SnapshotSave, AclPermissions.Management);

    /// <summary>Saves the state for GET, and restores it for PUT and POST.</summary>
    private Task SnapshotAsync(HttpContext context) => api.ServeAsync(context, request => request.Method switch
    {
        "GET" => ReadOptions.TryRead(request.Query, out bool isStale, out string error)
            ? SaveAsync(request, isStale) : BadRequest(error),
        "PUT" or "POST" => WriteCheck.Refusal(request) is { } refusal ? Task.FromResult(refusal) : RestoreAsync(request),
        _ => Task.FromResult(WrongMethod),
    });

    private static async Task<ApiResult> SaveAsync(ApiRequest request, bool isStale)
    {
        if (Rejection(request) is { } rejection)
        {
            return rejection;
        }

        request.Context.DisableRequestTimeout();
        CancellationToken aborted = request.Context.RequestAborted;
        if (AcceptsFrames(request))
        {
            return FramedResponse(async frames =>
            {
                ErrorReply? error = await ArchiveSave
                    .ExportAsync(request.Server, isStale, part => frames.WriteAsync(part, aborted), aborted)
                    .ConfigureAwait(false);
                return error is null ? null : Failed(ErrorText.Of(error));
            });
        }

        Stream archive = TemporaryFile.Open(request.Server);
        request.Context.Response.RegisterForDisposeAsync(archive);
        try
        {
            ErrorReply? problem = await ArchiveSave
                .SaveAsync(request.Server, isStale, archive, TimeProvider.System.GetUtcNow(), aborted).ConfigureAwait(false);
            if (problem is not null)
            {
                return Failed(ErrorText.Of(problem));
            }

            archive.Position = 0;
            byte[] sum = await SHA256.HashDataAsync(new BufferedStream(archive, BufferBytes), aborted).ConfigureAwait(false);
            request.Context.Response.Headers["Digest"] = DigestPrefix + Convert.ToBase64String(sum);
            archive.Position = 0;
            return ApiResult.File(archive, "application/x-gzip");
        }
        catch (IOException e)
        {
            // For example, the temporary directory is full.
            return Failed("failed to save the snapshot: " + e.Message);
        }
    }

    private async Task<ApiResult> RestoreAsync(ApiRequest request)
    {
        if (Rejection(request) is { } rejection)
        {
            return rejection;
        }

        HttpContext context = request.Context;
        context.DisableRequestTimeout();
        context.Response.OnCompleted(() => Task.FromResult(Interlocked.Decrement(ref _restores)));
        if (Interlocked.Increment(ref _restores) > RestoresMax)
        {
            return RestoreFailed($"{RestoresMax} other archives are being restored through this server");
        }

        // The web server's own limit is meant for requests that are kept in memory.
        if (context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } sizeLimit)
        {
            sizeLimit.MaxRequestBodySize = null;
        }

        Stream archive = TemporaryFile.Open(request.Server);
        context.Response.RegisterForDisposeAsync(archive);
        (ArchiveMeta? meta, ApiResult failure) = await ReceiveAsync(request, archive).ConfigureAwait(false);
        if (meta is null)
        {
            return failure;
        }

        // An upload may take any time, in which its token can be deleted.
        if ((await api.RequestOfAsync(context, request.Server).ConfigureAwait(false)).Denial is { } denial)
        {
            return denial;
        }

        string caller = api.Access.Identify(context).Token is { CreateIndex.Value: > 0 } stored ? stored.Name : "";
        CancellationToken aborted = context.RequestAborted;
        if (!AcceptsFrames(request))
        {
            return await RestoreStateAsync(request, meta, archive, caller, null).ConfigureAwait(false);
        }

        return FramedResponse(async frames =>
        {
            ApiResult result = await RestoreStateAsync(
                request, meta, archive, caller, sent => frames.WriteProgressAsync(sent, meta.Size, aborted))
                .ConfigureAwait(false);
            if (result.Status != StatusCodes.Status200OK)
            {
                return result;
            }

            await frames.WriteAsync(ArchiveFrameKind.End, result.Body, aborted).ConfigureAwait(false);
            return null;
        });
    }

    // Validates the archive while receiving it. Returns its metadata, or else the error response.
    private static async Task<(ArchiveMeta? Meta, ApiResult Failure)> ReceiveAsync(ApiRequest request, Stream archive)
    {
        HttpContext context = request.Context;
        string sent = context.Request.Headers["Digest"].ToString();
        using IncrementalHash? hash = sent.Length > 0 ? IncrementalHash.CreateHash(HashAlgorithmName.SHA256) : null;
        ObservedStream body = new(context.Request.Body, chunk =>
        {
            hash?.AppendData(chunk.Span);
            return ValueTask.CompletedTask;
        });
        try
        {
            DiskSpace.RequireFreeSpace(archive, context.Request.ContentLength ?? 0);
            ArchiveMeta meta =
                await ArchiveFormat.ReadAsync(body, archive, context.RequestAborted, request.Server).ConfigureAwait(false);
            await body.CopyToAsync(Stream.Null, context.RequestAborted).ConfigureAwait(false);
            string digest = hash is null ? "" : DigestPrefix + Convert.ToBase64String(hash.GetHashAndReset());
            return string.Equals(sent, digest, StringComparison.Ordinal)
                ? (meta, default)
                : (null, RestoreFailed($"the digest of the archive is {digest}, not {sent}"));
        }
        catch (Exception e) when (e is InvalidDataException or IOException)
        {
            // Only a failure to read the request body is a client error.
            await archive.DisposeAsync().ConfigureAwait(false);
            return (null, body.Failure is { } readError
                ? ApiResult.Error(StatusCodes.Status400BadRequest, "failed to read stream: " + readError.Message)
                : RestoreFailed(e.Message) with { DrainsRequestBody = true });
        }
    }

    private static async Task<ApiResult> RestoreStateAsync(
        ApiRequest request, ArchiveMeta meta, Stream archive, string caller, Func<long, Task>? onProgress)
    {
        try
        {
            return await ArchiveRestore
                .RestoreAsync(request.Server, meta, archive, request.Context.RequestAborted, onProgress, caller)
                    .ConfigureAwait(false) switch
            {
                ErrorReply { Kind: ServerErrorKind.Refused or ServerErrorKind.NotFound } problem => RestoreFailed(problem.Text),
                ErrorReply problem => Failed(ErrorText.Of(problem)),
                CommandReply { TokenChanges: { } tokens } => ApiResult.Json(RestoreReport.Encode(tokens)),
                _ => ApiResult.Empty(StatusCodes.Status200OK),
            };
        }
        catch (Exception e) when (e is InvalidDataException or IOException)
        {
            return RestoreFailed(e.Message);
        }
    }

    private static bool AcceptsFrames(ApiRequest request) =>
        request.Context.Request.Headers.Accept.ToString().Contains(ArchiveFrames.MediaType, StringComparison.Ordinal);

    // A failure before the first frame is sent as an ordinary error response.
    private static ApiResult FramedResponse(Func<ArchiveFrames, Task<ApiResult?>> write) =>
        ApiResult.Stream(ArchiveFrames.MediaType, async (response, aborted) =>
        {
            ArchiveFrames frames = new(response.Body);
            if (await write(frames).ConfigureAwait(false) is { } failure)
            {
                await (response.HasStarted
                    ? frames.WriteAsync(ArchiveFrameKind.Failure, failure.Body, aborted)
                    : failure.WriteAsync(response.HttpContext)).ConfigureAwait(false);
            }
        });

    private static ApiResult Failed(string text) => ApiResult.Error(StatusCodes.Status500InternalServerError, text);

    private static ApiResult RestoreFailed(string reason) => Failed("failed to restore from snapshot: " + reason);
}
