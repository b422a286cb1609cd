using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>One end of a connection, which reads from one stream and writes to another.</summary>
internal sealed class MemoryConnection : DefaultConnectionContext, IDuplexPipe
{
    private readonly TaskCompletionSource _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public MemoryConnection(Stream input, Stream output)
    {
        Input = PipeReader.Create(input);
        Output = PipeWriter.Create(output);
        Transport = this;
    }

    public PipeReader Input { get; }

    public PipeWriter Output { get; }

    /// <summary>Completes when DotNext has closed this end.</summary>
    public Task Closed => _closed.Task;

    // The base class cancels a token on another thread, which throws there once DotNext has disposed the connection.
    public override void Abort(ConnectionAbortedException abortReason) => _closed.TrySetResult();

    public override ValueTask DisposeAsync()
    {
        _closed.TrySetResult();
        return base.DisposeAsync();
    }
}
