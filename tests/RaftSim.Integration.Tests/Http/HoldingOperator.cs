using System.Threading.Channels;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Http;

/// <summary>A server that holds each request until the test completes it, or its caller cancels it.</summary>
internal sealed class HoldingOperator : IOperator
{
    private readonly Channel<HeldRequest> _requests = Channel.CreateUnbounded<HeldRequest>();

    public string Name => "s1";

    public string Region => "global";

    /// <summary>The number of requests that <see cref="NextAsync"/> has not returned yet.</summary>
    public int Unseen => _requests.Reader.Count;

    public Task<HeldRequest> NextAsync() => _requests.Reader.ReadAsync().AsTask().DefaultTimeout();

    public Task<ServerReply> RequestAsync(ServerRequest request, CancellationToken cancellationToken = default)
    {
        HeldRequest held = new(cancellationToken);
        Assert.True(_requests.Writer.TryWrite(held));
        return held.Task.WaitAsync(cancellationToken);
    }
}

/// <summary>A request that waits for its reply.</summary>
internal sealed class HeldRequest(CancellationToken cancellation)
    : TaskCompletionSource<ServerReply>(TaskCreationOptions.RunContinuationsAsynchronously)
{
    public bool IsCancelled => cancellation.IsCancellationRequested;

    public void Refuse(string text) => SetResult(new ErrorReply(ServerErrorKind.Refused, text));
}
