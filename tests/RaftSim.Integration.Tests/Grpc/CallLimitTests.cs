using System.Buffers.Binary;
using System.Globalization;
using System.IO.Compression;
using System.Net;
using Google.Protobuf;
using Grpc.Core;
using RaftSim.Grpc;
using RaftSim.Grpc.Protocol;
using RaftSim.Integration.Tests.Http;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Grpc;

/// <summary>Tests what callers can make a gRPC port read and hold, with calls that a generated client would not make.</summary>
public sealed class CallLimitTests : IDisposable
{
    private const int MessageBytesMax = 4 << 20;

    private readonly HttpClient _http = new() { Timeout = Timeout.InfiniteTimeSpan };
    private readonly CancellationTokenSource _end = new();
    private readonly FakeOperator _echo = new()
    {
        Script = request => request is ProposeRequest command ? new CommandReply(new(1), command.Payload) : null,
    };

    public void Dispose()
    {
        _end.Cancel();
        _http.Dispose();
        _end.Dispose();
    }

    [Theory]
    [InlineData("", "Apply Query OpenSession KeepSession CloseSession Pipeline")]
    [InlineData("an-unknown-token", "Query Pipeline")]
    [InlineData(GrpcPort.Reader, "Apply OpenSession KeepSession CloseSession")]
    public async Task A_call_is_refused_by_its_headers(string token, string methods)
    {
        await using GrpcPort port = await GrpcPort.StartAsync(_echo, GrpcPort.RequireTokens);
        foreach (string method in methods.Split(' '))
        {
            Assert.Equal(StatusCode.PermissionDenied, await CallAsync(port, method, token, [], isComplete: false));
        }
    }

    [Fact]
    public async Task A_refused_call_has_done_nothing()
    {
        FakeOperator server = new() { Script = _ => new ErrorReply(ServerErrorKind.NoLeader, "none") };
        await using GrpcPort port = await GrpcPort.StartAsync(server, GrpcPort.RequireTokens);
        for (int i = 0; i < 20; i++)
        {
            Assert.Equal(
                new ErrorReply(ServerErrorKind.NoLeader, "No cluster leader"),
                await port.Remote.RequestAsync(new ProposeRequest(default), _end.Token));
        }

        Assert.DoesNotContain(server.Requests, static request => request is ProposeRequest);
    }

    [Theory]
    [InlineData("Query")]
    [InlineData("Pipeline")]
    [Slow]
    public async Task Unfinished_messages_are_bounded(string method)
    {
        await using GrpcPort port = await GrpcPort.StartAsync(_echo, options =>
        {
            GrpcPort.RequireTokens(options);
            options.Limits.RequestTimeout = Duration.Seconds(3_600);
        });
        byte[] unfinished = Framed(new byte[MessageBytesMax])[..^1];
        List<Task<StatusCode>> calls =
            [.. Enumerable.Range(0, 18).Select(_ => CallAsync(port, method, GrpcPort.Reader, unfinished, isComplete: false))];
        while (calls.Count > 8)
        {
            Task<StatusCode> ended = await Task.WhenAny(calls);
            Assert.Equal(StatusCode.ResourceExhausted, await ended);
            calls.Remove(ended);
        }

        await using RemoteServer remote = new(port.Url) { Token = GrpcPort.Writer };
        Assert.IsType<CommandReply>(await remote.RequestAsync(new ProposeRequest(new byte[1 << 20]), _end.Token));
        await port.Client.ApplyAsync(new(), GrpcPort.TokenOf(GrpcPort.Writer));
        await _end.CancelAsync();
    }

    // A caller cannot keep its share of that memory by sending nothing more.
    [Fact]
    public async Task A_large_message_that_pauses_ends_its_call()
    {
        await using GrpcPort port = await GrpcPort.StartAsync(
            _echo, options => options.Limits.RequestTimeout = Duration.Seconds(3));
        byte[] unfinished = Framed(new byte[100_000])[..^1];
        Assert.Equal(
            [StatusCode.DeadlineExceeded, StatusCode.DeadlineExceeded],
            await Task.WhenAll(
                CallAsync(port, "Apply", "", unfinished, isComplete: false),
                CallAsync(port, "Pipeline", "", unfinished, isComplete: false)));
    }

    [Fact]
    [Slow]
    public async Task Memory_is_returned()
    {
        await using GrpcPort port = await GrpcPort.StartAsync(_echo);
        byte[] command = new byte[Limits.CommandBytesMax];
        for (int round = 0; round < 7; round++)
        {
            ServerReply[] replies = await Task.WhenAll(
                Enumerable.Range(0, 20).Select(_ => port.Remote.RequestAsync(new ProposeRequest(command), _end.Token)));
            AssertEach(replies, reply => Assert.IsType<CommandReply>(reply));
            for (int i = 0; i < 10; i++)
            {
                await port.Client.ApplyAsync(new() { Command = UnsafeByteOperations.UnsafeWrap(command) });
            }
        }
    }

    [Theory]
    [InlineData(1_000, StatusCode.OK)]
    [InlineData(2 * MessageBytesMax, StatusCode.ResourceExhausted)]
    public async Task A_compressed_message_has_the_same_limit(int bytes, StatusCode expected)
    {
        await using GrpcPort port = await GrpcPort.StartAsync(_echo);
        Assert.Equal(expected, await CallAsync(port, "Apply", "", Compressed(new byte[bytes]), isComplete: true));
    }

    [Fact]
    public async Task Many_compressed_commands_can_wait()
    {
        HoldingOperator server = new();
        await using GrpcPort port = await GrpcPort.StartAsync(server);
        Prng prng = new(1);
        byte[] message = Compressed([.. Enumerable.Range(0, 5_000).Select(_ => (byte)prng.Below(256))]);
        List<Task<StatusCode>> calls = [];
        List<HeldRequest> held = [];
        for (int i = 0; i < 30; i++)
        {
            calls.Add(CallAsync(port, "Apply", "", message, isComplete: true));
            held.Add(await server.NextAsync());
        }

        held.ForEach(static request => request.SetResult(new CommandReply(new(1), default)));
        AssertEach(await Task.WhenAll(calls), status => Assert.Equal(StatusCode.OK, status));
    }

    [Theory]
    [InlineData("Apply")]
    [InlineData("Pipeline")]
    public async Task A_corrupt_message_is_an_invalid_argument(string method)
    {
        await using GrpcPort port = await GrpcPort.StartAsync(_echo);
        Assert.Equal(StatusCode.InvalidArgument, await CallAsync(port, method, "", Framed([0x0A, 0x7F]), isComplete: true));
    }

    private static byte[] Compressed(byte[] command)
    {
        using MemoryStream compressed = new();
        using (GZipStream gzip = new(compressed, CompressionLevel.Fastest, leaveOpen: true))
        {
            new ApplyRequest { Command = UnsafeByteOperations.UnsafeWrap(command) }.WriteTo(gzip);
        }

        byte[] message = Framed(compressed.ToArray());
        message[0] = 1;
        return message;
    }

    private static byte[] Framed(byte[] message)
    {
        byte[] framed = [0, 0, 0, 0, 0, .. message];
        BinaryPrimitives.WriteInt32BigEndian(framed.AsSpan(1), message.Length);
        return framed;
    }

    private async Task<StatusCode> CallAsync(GrpcPort port, string method, string token, byte[] body, bool isComplete)
    {
        using HttpRequestMessage request = new(HttpMethod.Post, $"{port.Url}/raftsim.v1.StateMachine/{method}")
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Headers = { { "x-nomad-token", token }, { "grpc-encoding", body is [1, ..] ? "gzip" : "identity" } },
            Content = new Content(body, isComplete) { Headers = { ContentType = new("application/grpc") } },
        };
        using HttpResponseMessage response = await _http.SendAsync(request, _end.Token).DefaultTimeout();
        string status = response.Headers.Concat(response.TrailingHeaders).Single(one => one.Key == "grpc-status").Value.Single();
        return (StatusCode)int.Parse(status, CultureInfo.InvariantCulture);
    }

    private sealed class Content(byte[] bytes, bool isComplete) : HttpContent
    {
        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
            SerializeToStreamAsync(stream, context, CancellationToken.None);

        protected override async Task SerializeToStreamAsync(
            Stream stream, TransportContext? context, CancellationToken cancellationToken)
        {
            await stream.WriteAsync(bytes, cancellationToken);
            await stream.FlushAsync(cancellationToken);
            if (!isComplete)
            {
                await Task.Delay(Timeout.Infinite, cancellationToken);
            }
        }

        protected override bool TryComputeLength(out long length)
        {
            length = 0;
            return false;
        }
    }
}
