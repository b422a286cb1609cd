using System.Collections.Concurrent;

namespace RaftSim.DotNext;

/// <summary>
/// Continues a connection attempt after DotNext has timed out, and keeps the connection for its retry. Otherwise connecting
/// would never complete on a high-latency link. Thread-safe.
/// </summary>
/// <typeparam name="TKey">Identifies interchangeable connections.</typeparam>
/// <param name="timeout">The connect timeout. An unclaimed connection is closed after twice this time.</param>
internal sealed class BackgroundDialer<TKey>(TimeSpan timeout) : IDisposable
    where TKey : notnull
{
    private readonly ConcurrentDictionary<TKey, Task<Stream>> _abandoned = new();
    private readonly TaskCompletionSource _disposed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Returns a connection from an earlier attempt, or from a new one.</summary>
    public async Task<Stream> ConnectAsync(TKey key, Func<CancellationToken, Task<Stream>> dial, CancellationToken token)
    {
        Task<Stream> attempt =
            _abandoned.TryRemove(key, out Task<Stream>? earlier) && earlier is { IsFaulted: false, IsCanceled: false }
                ? earlier
                : DialAsync(dial);
        try
        {
            return await attempt.WaitAsync(token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (token.IsCancellationRequested)
        {
            _ = KeepAsync(key, attempt);
            throw;
        }
    }

    /// <summary>Begins an attempt for a later call of <see cref="ConnectAsync"/>, unless there is one.</summary>
    public void ConnectInBackground(TKey key, Func<CancellationToken, Task<Stream>> dial)
    {
        if (!_abandoned.ContainsKey(key))
        {
            _ = KeepAsync(key, DialAsync(dial));
        }
    }

    /// <summary>Closes the unclaimed connections, each as soon as its attempt has ended.</summary>
    public void Dispose() => _disposed.TrySetResult();

    private async Task<Stream> DialAsync(Func<CancellationToken, Task<Stream>> dial)
    {
        using CancellationTokenSource timeoutSource = new(timeout);
        return await dial(timeoutSource.Token).ConfigureAwait(false);
    }

    private async Task KeepAsync(TKey key, Task<Stream> attempt)
    {
        bool isKept = _abandoned.TryAdd(key, attempt);
        await ((Task)attempt).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (isKept && attempt.IsCompletedSuccessfully)
        {
            await _disposed.Task.WaitAsync(timeout * 2).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        bool isUnused = !isKept || _abandoned.TryRemove(new(key, attempt));
        if (isUnused && attempt.IsCompletedSuccessfully)
        {
            Stream stream = await attempt.ConfigureAwait(false);
            await stream.DisposeAsync().ConfigureAwait(false);
        }
    }
}
