using System.Security.Cryptography;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;
using RaftSim.Http.Access;
using RaftSim.Runtime;
using RaftSim.Server;
using static RaftSim.Http.ApiCalls;

namespace RaftSim.Http;

/// <summary>
/// <c>/v1/operator/snapshot</c>: saves and restores archives of the replicated state. They pass through temporary files
/// instead of memory.
/// </summary>
internal sealed class SnapshotApi(ApiCalls calls)
{
    private const string DigestPrefix = "sha-256=";

    /// <summary>Adds the paths, with the rights that they need.</summary>
    public void MapTo(RouteGroupBuilder group) =>
        group.Serve("/v1/operator/snapshot", SnapshotAsync, AccessRights.SnapshotSave, AccessRights.Management);

    /// <summary>Saves the state for GET, and restores it for PUT and POST.</summary>
    private Task SnapshotAsync(HttpContext context) => calls.ServeAsync(context, request => request.Method switch
    {
        "GET" => ReadOptions.TryRead(request.Query, out bool isStale, out string error)
            ? SaveAsync(request, isStale) : BadRequest(error),
        "PUT" or "POST" => RestoreAsync(request),
        _ => Task.FromResult(WrongMethod),
    });

    private static async Task<Answer> SaveAsync(ApiRequest request, bool isStale)
    {
        if (Refusal(request) is { } refusal)
        {
            return refusal;
        }

        CancellationToken aborted = request.Context.RequestAborted;
        Stream archive = TemporaryFile.Open(request.Server);
        request.Context.Response.RegisterForDisposeAsync(archive);
        try
        {
            ErrorReply? problem = await OperatorSnapshot
                .SaveAsync(request.Server, isStale, archive, TimeProvider.System.GetUtcNow(), aborted).ConfigureAwait(false);
            if (problem is not null)
            {
                return Answer.Error(StatusCodes.Status500InternalServerError, ErrorText.Of(problem));
            }

            request.Context.Response.Headers["Digest"] = await DigestOfAsync(archive, aborted).ConfigureAwait(false);
            archive.Position = 0;
            return Answer.File(archive, "application/x-gzip");
        }
        catch (IOException e)
        {
            // For example, the folder for temporary files is full.
            return Answer.Error(StatusCodes.Status500InternalServerError, "failed to save the snapshot: " + e.Message);
        }
    }

    private static async Task<Answer> RestoreAsync(ApiRequest request)
    {
        if (Refusal(request) is { } refusal)
        {
            return refusal;
        }

        CancellationToken aborted = request.Context.RequestAborted;
        Stream archive = TemporaryFile.Open(request.Server);
        Stream state = TemporaryFile.Open(request.Server);
        await using (archive.ConfigureAwait(false))
        await using (state.ConfigureAwait(false))
        {
            try
            {
                if (await ReceiveAsync(request.Context, archive).ConfigureAwait(false) is { } failure)
                {
                    return failure;
                }

                string digest = await DigestOfAsync(archive, aborted).ConfigureAwait(false);
                string sent = request.Context.Request.Headers["Digest"].ToString();
                if (sent.Length > 0 && !string.Equals(sent, digest, StringComparison.Ordinal))
                {
                    throw new InvalidDataException($"the digest of the archive is {digest}, not {sent}");
                }

                archive.Position = 0;
                ArchiveMeta meta = await SnapshotArchive.ReadAsync(archive, state, aborted).ConfigureAwait(false);
                await ArchiveContents.ReadAsync(state, aborted).ConfigureAwait(false);
                ErrorReply? problem = await OperatorSnapshot
                    .RestoreAsync(request.Server, meta, state, aborted).ConfigureAwait(false);
                return problem switch
                {
                    null => Answer.Empty(StatusCodes.Status200OK),
                    { Kind: ServerErrorKind.Refused or ServerErrorKind.NotFound } => NotRestored(problem.Text),
                    _ => Answer.Error(StatusCodes.Status500InternalServerError, ErrorText.Of(problem)),
                };
            }
            catch (Exception e) when (e is InvalidDataException or IOException)
            {
                return NotRestored(e.Message);
            }
        }
    }

    private static Answer NotRestored(string reason) => Answer.Error(
        StatusCodes.Status500InternalServerError, "failed to restore from snapshot: " + reason);

    private static async Task<string> DigestOfAsync(Stream archive, CancellationToken cancellation)
    {
        archive.Position = 0;
        byte[] sum = await SHA256.HashDataAsync(archive, cancellation).ConfigureAwait(false);
        return DigestPrefix + Convert.ToBase64String(sum);
    }

    // The web server's own limit is meant for requests that are kept in memory.
    private static async Task<Answer?> ReceiveAsync(HttpContext context, Stream archive)
    {
        if (context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } bound)
        {
            bound.MaxRequestBodySize = Limits.RestoreBytesMax;
        }

        // Only a failure to read is the caller's fault.
        byte[] buffer = new byte[1 << 16];
        while (true)
        {
            int read;
            try
            {
                read = await context.Request.Body.ReadAsync(buffer, context.RequestAborted).ConfigureAwait(false);
            }
            catch (IOException e)
            {
                return Answer.Error(StatusCodes.Status400BadRequest, "failed to read stream: " + e.Message);
            }

            if (read == 0)
            {
                return null;
            }

            await archive.WriteAsync(buffer.AsMemory(0, read), context.RequestAborted).ConfigureAwait(false);
        }
    }
}
