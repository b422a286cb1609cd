using RaftSim.Integration.Tests.Hosting;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>
/// Completes one WebSocket handshake before the tests of a class. The first one in a process compiles the HTTP client and the
/// web server's pipeline, which can outlast the connect timeout on a busy machine. A server would dial again, but a test of a
/// single dial would fail.
/// </summary>
public sealed class WebSocketWarmUp : IAsyncLifetime
{
    public async Task InitializeAsync()
    {
        ServerAddress address = LoopbackAddresses.Next();
        await using HostedWebSocketTransport listener = new(address, static _ => { }, RunningTime.Clock);
        await using HostedWebSocketTransport dialer = new(LoopbackAddresses.Next(), static _ => { }, RunningTime.Clock);
        TaskCompletionSource<Stream> accepted = new(TaskCreationOptions.RunContinuationsAsynchronously);
        listener.TakeStreams(stream => accepted.TrySetResult(stream));

        await using Stream outgoing = await Wait.ForAsync(() => TryOpenAsync(dialer, address), "a first WebSocket handshake");
        await using Stream incoming = await accepted.Task.DefaultTimeout();
    }

    public Task DisposeAsync() => Task.CompletedTask;

    private static async Task<Stream?> TryOpenAsync(HostedWebSocketTransport dialer, ServerAddress address)
    {
        try
        {
            return await dialer.OpenStreamAsync(address);
        }
        catch (IOException)
        {
            return null;
        }
    }
}
