using System.Threading.Channels;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Blocks threads until it is opened or disposed.</summary>
internal sealed class Gate : IDisposable
{
    private readonly Channel<bool> _reached = Channel.CreateUnbounded<bool>();
    private readonly TaskCompletionSource _open = new();
    private int _passed;

    /// <summary>The number of calls of <see cref="Pass"/> that have returned.</summary>
    public int Passed => Volatile.Read(ref _passed);

    public void Pass()
    {
        _reached.Writer.TryWrite(true);
        _open.Task.Wait();
        Interlocked.Increment(ref _passed);
    }

    /// <summary>Waits for further calls of <see cref="Pass"/>.</summary>
    public async Task WhenReachedAsync(int threads = 1)
    {
        for (int i = 0; i < threads; i++)
        {
            await _reached.Reader.ReadAsync().AsTask().DefaultTimeout();
        }
    }

    public void Open() => _open.TrySetResult();

    public void Dispose() => Open();
}
