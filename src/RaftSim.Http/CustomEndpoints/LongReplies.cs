using System.Text.Json.Nodes;
using System.Threading.Channels;
using Microsoft.AspNetCore.Http;
using RaftSim.Http.Access;

namespace RaftSim.Http;

/// <summary>Streams JSON arrays that are too large to buffer, chunk by chunk and with limited concurrency. Thread-safe.</summary>
internal sealed class LongReplies
{
    private const int SendingMax = 8;

    // A client that stops reading must not starve the others.
    private static readonly TimeSpan _partWithin = TimeSpan.FromSeconds(30);

    // A semaphore: holds one item per response in progress.
    private readonly Channel<bool> _sending = Channel.CreateBounded<bool>(SendingMax);

    /// <summary>Waits for a free slot, then sends the response. The first chunk is read only after that.</summary>
    public async Task SendAsync(ApiRequest request, Caller caller, IAsyncEnumerable<IEnumerable<JsonNode>> parts)
    {
        HttpContext context = request.Context;
        if (!_sending.Writer.TryWrite(true))
        {
            if (ConnectionPlaces.RefusalToWait(context, caller) is { } refusal)
            {
                await refusal.WriteAsync(context).ConfigureAwait(false);
                return;
            }

            await _sending.Writer.WriteAsync(true, context.RequestAborted).ConfigureAwait(false);
        }

        try
        {
            await foreach (ReadOnlyMemory<byte> part in NomadJson.ArrayAsync(request.IsPretty, parts).ConfigureAwait(false))
            {
                using CancellationTokenSource late = new(_partWithin);
                await using (late.Token.Register(context.Abort).ConfigureAwait(false))
                {
                    await context.Response.Body.WriteAsync(part, context.RequestAborted).ConfigureAwait(false);
                }
            }
        }
        catch (BadHttpRequestException e) when (!context.Response.HasStarted)
        {
            await Answer.Error(e.StatusCode, e.Message).WriteAsync(context).ConfigureAwait(false);
        }
        catch (BadHttpRequestException)
        {
            // Abort, so that the client cannot mistake a truncated list for a complete one.
            context.Abort();
        }
        finally
        {
            _sending.Reader.TryRead(out _);
        }
    }
}
