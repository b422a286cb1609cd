using System.Text.Json.Nodes;
using System.Threading.Channels;
using Microsoft.AspNetCore.Http;
using RaftSim.Http.Access;

namespace RaftSim.Http;

/// <summary>Streams JSON arrays that are too large to buffer, chunk by chunk and with limited concurrency. Thread-safe.</summary>
internal sealed class JsonArrayStreamer
{
    private const int ConcurrencyMax = 8;

    // A client that stops reading must not starve the others.
    private static readonly TimeSpan _chunkTimeout = TimeSpan.FromSeconds(30);

    // A semaphore: holds one item per response in progress.
    private readonly Channel<bool> _slots = Channel.CreateBounded<bool>(ConcurrencyMax);

    /// <summary>Waits for a free slot, then sends the response. The first chunk is read only after that.</summary>
    public async Task SendAsync(ApiRequest request, ClientIdentity client, IAsyncEnumerable<IEnumerable<JsonNode>> chunks)
    {
        HttpContext context = request.Context;
        if (!_slots.Writer.TryWrite(true))
        {
            if (BlockingQuery.Admit(context, client) is { } rejection)
            {
                await rejection.WriteAsync(context).ConfigureAwait(false);
                return;
            }

            await _slots.Writer.WriteAsync(true, context.RequestAborted).ConfigureAwait(false);
        }

        try
        {
            await foreach (ReadOnlyMemory<byte> chunk in NomadJson.ArrayAsync(request.IsPretty, chunks).ConfigureAwait(false))
            {
                using CancellationTokenSource timeout = new(_chunkTimeout);
                await using (timeout.Token.Register(context.Abort).ConfigureAwait(false))
                {
                    await context.Response.Body.WriteAsync(chunk, context.RequestAborted).ConfigureAwait(false);
                }
            }
        }
        catch (BadHttpRequestException e) when (!context.Response.HasStarted)
        {
            await ApiResult.Error(e.StatusCode, e.Message).WriteAsync(context).ConfigureAwait(false);
        }
        catch (BadHttpRequestException)
        {
            // Abort, so that the client cannot mistake a truncated list for a complete one.
            context.Abort();
        }
        finally
        {
            _slots.Reader.TryRead(out _);
        }
    }
}
