using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using RaftSim.Http;

namespace RaftSim.Integration.Tests.Http;

/// <summary>Tests the memory that request bodies share.</summary>
[Deterministic]
public sealed class BodyBudgetTests
{
    private readonly BodyReader _bodies = new(new HttpLimits { RequestTimeout = Duration.Seconds(3_600) }, new(500_000));

    [Fact]
    public async Task A_body_counts_while_it_arrives()
    {
        Pipe slow = new(new PipeOptions(pauseWriterThreshold: 1, resumeWriterThreshold: 1));
        Task<Body> first = ReadAsync(slow.Reader, new());

        // The write completes once the reader has consumed the data.
        await slow.Writer.WriteAsync(new byte[500_000]);
        Assert.Equal((503, null), (await FailureOfAsync(100_000, new()), await FailureOfAsync(1_000, new())));

        await slow.Writer.CompleteAsync();
        Assert.Equal(500_000, (await first).Bytes.Length);
    }

    [Fact]
    public async Task A_body_counts_until_its_response_is_sent_and_always_fits_alone()
    {
        Response first = new();
        Assert.Null(await FailureOfAsync(1 << 20, first));
        Assert.Equal(503, await FailureOfAsync(100_000, new()));

        await first.CompleteAsync();

        Assert.Null(await FailureOfAsync(1 << 20, new()));
    }

    private async Task<int?> FailureOfAsync(int length, Response response) =>
        (await ReadAsync(PipeReader.Create(new ReadOnlySequence<byte>(new byte[length])), response)).Failure?.Status;

    private Task<Body> ReadAsync(PipeReader body, Response response)
    {
        DefaultHttpContext context = new();
        context.Features.Set<IRequestBodyPipeFeature>(new SentBody(body));
        context.Features.Set<IHttpResponseFeature>(response);
        context.Request.Headers.TransferEncoding = "chunked";
        return _bodies.ReadAsync(context, static read => read);
    }

    private sealed record SentBody(PipeReader Reader) : IRequestBodyPipeFeature;

    private sealed class Response : HttpResponseFeature
    {
        public Func<Task> CompleteAsync { get; private set; } = static () => Task.CompletedTask;

        public override void OnCompleted(Func<object, Task> callback, object state) => CompleteAsync = () => callback(state);
    }
}
