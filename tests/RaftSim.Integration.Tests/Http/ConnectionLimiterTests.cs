using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.Extensions.Time.Testing;
using RaftSim.Http;
using RaftSim.Integration.Tests.Transport;

namespace RaftSim.Integration.Tests.Http;

/// <summary>
/// Tests eviction after a pause, with a controlled clock. The test moves a request from the socket to the web server by steps.
/// </summary>
public sealed class ConnectionLimiterTests : IDisposable
{
    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(1.5);

    private readonly FakeTimeProvider _time = new();
    private readonly ListeningLogger _log = new();
    private readonly Socket _client = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly Socket _server;
    private readonly Pipe _pipe = new();
    private readonly ConnectionLimiter _limiter;
    private readonly PipeReader _input;
    private Task<ReadResult> _read;

    public ConnectionLimiterTests()
    {
        using TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        _client.Connect(listener.LocalEndpoint);
        _server = listener.AcceptSocket();
        SocketPipes transport = new(_server, _pipe.Reader, new Pipe().Writer);
        DefaultConnectionContext connection = new() { Transport = transport };
        connection.Features.Set<IConnectionSocketFeature>(transport);
        _limiter = new(slotsMax: 1, streamsMax: 1, _log, _time);
        Assert.True(_limiter.TryAdmitAsync(connection, CancellationToken.None).AsTask().IsCompletedSuccessfully);
        _input = connection.Transport.Input;
        _read = _input.ReadAsync().AsTask();
        _time.Advance(_pause);
    }

    public void Dispose()
    {
        _client.Dispose();
        _server.Dispose();
    }

    [Fact]
    public async Task A_silent_connection_is_evicted() => Assert.True(await IsEvictedAsync());

    [Fact]
    public async Task A_request_in_the_socket_keeps_its_connection()
    {
        await SendAsync();
        Assert.False(await IsEvictedAsync());
    }

    [Fact]
    public async Task Bytes_that_are_never_read_do_not_keep_a_connection_for_ever()
    {
        await SendAsync();
        Task<bool> admitted = _limiter.TryAdmitAsync(new DefaultConnectionContext(), CancellationToken.None).AsTask();
        await Repeat.UntilAsync(() => _time.Advance(_pause), () => admitted.IsCompleted);
        Assert.True(await admitted);
    }

    [FactOn(Systems.Linux)]
    public async Task A_request_between_the_socket_and_the_pipe_keeps_its_connection()
    {
        await SendAsync();
        await _server.ReceiveAsync(_pipe.Writer.GetMemory());
        Assert.False(await IsEvictedAsync());
    }

    [Fact]
    public async Task A_request_that_is_being_decrypted_or_parsed_keeps_its_connection()
    {
        await DeliverAsync();
        _time.Advance(_pause);
        Assert.False(await IsEvictedAsync());
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public async Task A_handshake_gets_more_time_once(int messages, bool isEvicted)
    {
        for (int i = 0; i < messages; i++)
        {
            _time.Advance(_pause);
            await DeliverAsync();
            _read = _input.ReadAsync().AsTask();
        }

        Assert.Equal(isEvicted, await IsEvictedAsync());
    }

    // An empty read completes when bytes have arrived, and leaves them in the socket.
    private async Task SendAsync()
    {
        await _client.SendAsync(new byte[1]);
        await _server.ReceiveAsync(Memory<byte>.Empty);
    }

    private async Task DeliverAsync()
    {
        await SendAsync();
        _pipe.Writer.Advance(await _server.ReceiveAsync(_pipe.Writer.GetMemory()));
        await _pipe.Writer.FlushAsync();
        _input.AdvanceTo((await _read).Buffer.End);
    }

    private async Task<bool> IsEvictedAsync()
    {
        Task admitted = _limiter.TryAdmitAsync(new DefaultConnectionContext(), CancellationToken.None).AsTask();
        await Wait.UntilAsync(() => admitted.IsCompleted || HasToWait());
        return !HasToWait();

        bool HasToWait() => _log.Find("connections are in use") is not null;
    }

    private sealed record SocketPipes(Socket Socket, PipeReader Input, PipeWriter Output) : IDuplexPipe, IConnectionSocketFeature;
}
