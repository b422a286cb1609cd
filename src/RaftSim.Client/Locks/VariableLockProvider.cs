using System.Security.Cryptography;
using System.Text;
using Medallion.Threading;

namespace RaftSim.Client;

/// <summary>Adapts variable locks to the DistributedLock library. Each handle is a <see cref="VariableLock"/>.</summary>
/// <param name="client">The client. The caller keeps ownership of it.</param>
/// <param name="options">The options for all locks.</param>
public sealed class VariableLockProvider(ClusterClient client, LockOptions? options = null) : IDistributedLockProvider
{
    /// <summary>
    /// Returns the lock with a name. A name that is a valid path is used as it is, and any other becomes <c>locks/</c> with its
    /// SHA-256.
    /// </summary>
    public IDistributedLock CreateLock(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        bool isPath = false;
        if (VarData.IsValidPath(name))
        {
            string[] parts = name.Split('/');
            isPath = parts is not ["nomad", ..] && !parts.Contains("");
        }

        string path = isPath ? name : "locks/" + Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(name)));
        return new NamedLock(client, path, options);
    }

    private sealed class NamedLock(ClusterClient client, string path, LockOptions? options) : IDistributedLock
    {
        public string Name => path;

        public IDistributedSynchronizationHandle? TryAcquire(
            TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
            BlockingCall.Wait(TryAcquireAsync(timeout, cancellationToken).AsTask());

        public IDistributedSynchronizationHandle Acquire(
            TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
            BlockingCall.Wait(AcquireAsync(timeout, cancellationToken).AsTask());

        // These two are not async, so that an invalid timeout throws synchronously.
        public ValueTask<IDistributedSynchronizationHandle?> TryAcquireAsync(
            TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
            AwaitAsync(client.TryLockAsync(path, timeout, options, cancellationToken));

        public ValueTask<IDistributedSynchronizationHandle> AcquireAsync(
            TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
            RequireAsync(client.TryLockAsync(path, timeout ?? Timeout.InfiniteTimeSpan, options, cancellationToken));

        private static async ValueTask<IDistributedSynchronizationHandle?> AwaitAsync(Task<VariableLock?> acquire) =>
            await acquire.ConfigureAwait(false);

        private async ValueTask<IDistributedSynchronizationHandle> RequireAsync(Task<VariableLock?> acquire) =>
            await acquire.ConfigureAwait(false) ?? throw new TimeoutException($"\"{path}\" is still locked");
    }
}
