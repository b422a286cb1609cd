using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace RaftSim.Http;

/// <summary>Reads request bodies, subject to a per-request limit and a shared memory budget.</summary>
/// <param name="limits">The limits for one request.</param>
/// <param name="budget">The budget; by default that of the process.</param>
internal sealed class BodyReader(HttpLimits limits, BodyBudget? budget = null)
{
    private readonly BodyBudget _budget = budget ?? BodyBudget.OfProcess;

    /// <summary>
    /// Reads a body up to its limit and passes it to the decoder. It counts towards the budget until the response is sent.
    /// </summary>
    /// <typeparam name="T">The type of the decoded value.</typeparam>
    public async Task<T> ReadAsync<T>(HttpContext context, Func<Body, T> decode)
    {
        if (!CanHaveBody(context))
        {
            return decode(Body.Failed(StatusCodes.Status400BadRequest, "Request body is empty"));
        }

        BodyBudget.Reservation reservation = new(_budget);
        context.Response.RegisterForDispose(reservation);
        try
        {
            return decode(await FillAsync(reservation, context).ConfigureAwait(false));
        }
        catch (BadHttpRequestException e)
        {
            // The chunks were malformed, the client was too slow, or the body exceeded the limit of the web server itself.
            return decode(Body.Failed(e.StatusCode, e.Message));
        }
        catch (InvalidDataException)
        {
            // The application's middleware decompresses the body while it is read.
            return decode(Body.Failed(StatusCodes.Status400BadRequest, "Request body does not match its Content-Encoding"));
        }
    }

    private async Task<Body> FillAsync(BodyBudget.Reservation reservation, HttpContext context)
    {
        MemoryStream bytes = new();

        // The deadline does not cancel the read through its token: after such a cancellation no other read may follow,
        // and the web server still has to read the rest.
        PipeReader body = context.Request.BodyReader;
        using ReceiveTimeout deadline = new(limits.RequestTimeout.ToTimeSpan(), TimeProvider.System);
        await using ConfiguredAsyncDisposable onTimeout = deadline.Token.Register(body.CancelPendingRead).ConfigureAwait(false);
        bool isComplete = false;
        while (!isComplete && bytes.Length <= limits.BodyBytesMax)
        {
            ReadResult read = await ConnectionLimiter.ReceiveAsync(context, body.ReadAsync(context.RequestAborted))
                .ConfigureAwait(false);
            if (!reservation.TryGrowTo(bytes.Length + read.Buffer.Length))
            {
                body.AdvanceTo(read.Buffer.End);
                return Body.Failed(
                    StatusCodes.Status503ServiceUnavailable, "too many large request bodies at the same time; try again");
            }

            foreach (ReadOnlyMemory<byte> segment in read.Buffer)
            {
                bytes.Write(segment.Span);
            }

            body.AdvanceTo(read.Buffer.End);
            if (read.IsCanceled)
            {
                return Body.Failed(
                    StatusCodes.Status408RequestTimeout, $"Request body did not arrive within {limits.RequestTimeout}");
            }

            isComplete = read.IsCompleted;
        }

        return new(bytes.GetBuffer().AsMemory(0, (int)bytes.Length), limits.BodyBytesMax, null);
    }

    /// <summary>
    /// Whether a request has a body. Without a length and chunks, or with a length of 0, Go calls this "no body",
    /// unlike a chunked body that turns out to be empty.
    /// </summary>
    public static bool CanHaveBody(HttpContext context) =>
        context.Features.Get<IHttpRequestBodyDetectionFeature>()?.CanHaveBody
        ?? (context.Request.ContentLength is > 0 || context.Request.Headers.TransferEncoding.Count > 0);
}
