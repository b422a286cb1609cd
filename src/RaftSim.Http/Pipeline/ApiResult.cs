using System.Text;
using Microsoft.AspNetCore.Http;

namespace RaftSim.Http;

/// <summary>The complete response of an endpoint before it is written.</summary>
internal readonly record struct ApiResult(int Status, string? ContentType, ReadOnlyMemory<byte> Body) : IResult
{
    /// <summary>The content type of JSON.</summary>
    public const string JsonType = "application/json";

    private const string TextType = "text/plain; charset=utf-8";
    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false);

    /// <summary>The target of a redirect, or <see langword="null"/> for any other response.</summary>
    public string? Location { get; private init; }

    /// <summary>
    /// A body that is too large for memory, which is read from the stream's current position. It is <see langword="null"/> for
    /// any other response.
    /// </summary>
    public Stream? Content { get; private init; }

    /// <summary>Writes a streamed body; <see langword="null"/> for any other response.</summary>
    public Func<HttpResponse, CancellationToken, Task>? Writer { get; private init; }

    /// <summary>
    /// Whether the rest of a large request body is drained after the response. Some clients read no response before they have
    /// sent everything, and would only see a closed connection.
    /// </summary>
    public bool DrainsRequestBody { get; init; }

    /// <summary>A custom endpoint's result, which writes itself; <see langword="null"/> for any other response.</summary>
    private IResult? CustomResult { get; init; }

    /// <summary>Wraps the result of a custom endpoint.</summary>
    public static ApiResult Of(IResult result)
    {
        int status = (result as IStatusCodeHttpResult)?.StatusCode ?? StatusCodes.Status200OK;
        return result is ApiResult own ? own : Empty(status) with { CustomResult = result };
    }

    /// <summary>Creates a response with a JSON object. Health responses use this with status 429, too.</summary>
    public static ApiResult Json(byte[] body, int status = StatusCodes.Status200OK) => new(status, JsonType, body);

    /// <summary>Creates an error with the bare message as its body: one line, without quotes or a newline.</summary>
    public static ApiResult Error(int status, string message) => new(status, TextType, Utf8.GetBytes(ErrorText.OneLine(message)));

    /// <summary>Creates a response without a body, and therefore without a content type.</summary>
    public static ApiResult Empty(int status) => new(status, null, default);

    /// <summary>Creates a response with a file, from its current position to its end.</summary>
    public static ApiResult File(Stream content, string contentType) =>
        new(StatusCodes.Status200OK, contentType, default) { Content = content };

    /// <summary>Creates a streaming response. It is not compressed, so that each chunk arrives immediately.</summary>
    public static ApiResult Stream(string contentType, Func<HttpResponse, CancellationToken, Task> writer) =>
        new(StatusCodes.Status200OK, contentType, default) { Writer = writer };

    /// <summary>Creates a redirect that keeps the method, without a body.</summary>
    public static ApiResult Redirect(string location) =>
        Empty(StatusCodes.Status307TemporaryRedirect) with { Location = location };

    /// <summary>Returns an error as the exception that ends an <see cref="ApiCall"/> with it.</summary>
    public BadHttpRequestException ToException() => new(Utf8.GetString(Body.Span), Status);

    Task IResult.ExecuteAsync(HttpContext httpContext) => WriteAsync(httpContext);

    /// <summary>Writes the response. Headers that the host application has already set are kept.</summary>
    public async Task WriteAsync(HttpContext context)
    {
        HttpResponse response = context.Response;
        response.StatusCode = Status;
        response.ContentType = ContentType;
        if (Location is not null)
        {
            response.Headers.Location = Location;
        }

        ContentCoding coding =
            Writer is null && CustomResult is null ? ContentCodings.Choose(context.Request.Headers) : ContentCoding.Identity;
        ContentCodings.SetHeaders(response.Headers, coding);
        if (CustomResult is not null)
        {
            // ASP.NET Core's JSON results swallow a cancellation, and would leave a success without its body.
            context.RequestAborted.ThrowIfCancellationRequested();
            await CustomResult.ExecuteAsync(context).ConfigureAwait(false);
            context.RequestAborted.ThrowIfCancellationRequested();
            return;
        }

        if (Writer is not null)
        {
            await Writer(response, context.RequestAborted).ConfigureAwait(false);
            return;
        }

        if (Content is not null)
        {
            await ContentCodings.CopyAsync(Content, response, coding, context.RequestAborted).ConfigureAwait(false);
            return;
        }

        ReadOnlyMemory<byte> sent = ContentCodings.Encode(Body, coding);
        response.ContentLength = sent.Length;

        // The response to a HEAD request has the length of the body, but not the body itself.
        if (sent.Length > 0 && !HttpMethods.IsHead(context.Request.Method))
        {
            await response.Body.WriteAsync(sent, context.RequestAborted).ConfigureAwait(false);
        }

        if (DrainsRequestBody)
        {
            await context.Request.Body.CopyToAsync(System.IO.Stream.Null, context.RequestAborted)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
