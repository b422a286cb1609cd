using System.Text.Json.Nodes;
using System.Threading.Channels;
using Microsoft.AspNetCore.Http;
using RaftSim.Http.Access;

namespace RaftSim.Http;

/// <summary>Sends JSON arrays that are too long for memory, a few at a time and part by part. Thread-safe.</summary>
internal sealed class LongReplies
{
    private const int SendingMax = 8;

    // A caller that does not read must not keep the others waiting.
    private static readonly TimeSpan _partWithin = TimeSpan.FromSeconds(30);

    // Has one item for each reply that is being sent.
    private readonly Channel<bool> _sending = Channel.CreateBounded<bool>(SendingMax);

    /// <summary>Sends a reply when it is its turn. The first part is read only then.</summary>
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
            // The caller must not take a part of the list for the whole.
            context.Abort();
        }
        finally
        {
            _sending.Reader.TryRead(out _);
        }
    }
}
