using System.Runtime.CompilerServices;

namespace RaftSim.Client;

/// <summary>
/// A client for a cluster of RaftSim or Nomad. It repeats a call during an election, and moves on to the next address when a
/// server fails. A call that fails all the same throws <see cref="ClusterException"/>. It is thread-safe, and a program needs
/// only one.
/// </summary>
public sealed class ClusterClient : IDisposable
{
    private readonly LockQueues _lockQueues = new();
    private readonly RequestSender _send;

    /// <summary>Creates a client for the HTTP addresses of some servers, or else for those in <c>NOMAD_ADDR</c>.</summary>
    public ClusterClient(params string[] addresses)
        : this(addresses is [] ? new ClusterClientOptions() : new() { Address = string.Join(',', addresses) })
    {
    }

    /// <summary>Creates a client. Throws <see cref="ArgumentException"/> if a setting or one of its files is invalid.</summary>
    public ClusterClient(ClusterClientOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        Variables = new(new(options));
        _send = (method, path, body, cancellation) => Servers.SendAsync(method, path, body, Servers.Usual, cancellation);
    }

    /// <summary>Creates a client whose requests to the operator API have another retry policy.</summary>
    internal ClusterClient(ServerPool servers, RequestSender send) => (Variables, _send) = (new(servers), send);

    /// <summary>Sends a request, with all its retries.</summary>
    internal delegate Task<ApiReply> RequestSender(HttpMethod method, string path, string? body, CancellationToken cancellation);

    internal VarClient Variables { get; }

    internal ServerPool Servers => Variables.Servers;

    /// <summary>Returns the health of the cluster, also if it is unhealthy.</summary>
    public Task<ClusterHealth> GetHealthAsync(CancellationToken cancellationToken = default) =>
        ReadAsync(ClusterHealth.Path, stale: false, ClusterHealth.Read, cancellationToken);

    /// <summary>
    /// Returns the servers that take part in Raft. A <paramref name="stale"/> read needs no leader, and may be old.
    /// </summary>
    public Task<RaftConfiguration> GetRaftConfigurationAsync(bool stale = false, CancellationToken cancellationToken = default) =>
        ReadAsync(RaftConfiguration.Path, stale, RaftConfiguration.Read, cancellationToken);

    /// <summary>Removes the server with an id from Raft.</summary>
    public Task RemovePeerAsync(string id, CancellationToken cancellationToken = default) =>
        WriteAsync(HttpMethod.Delete, "/v1/operator/raft/peer?id=" + Uri.EscapeDataString(id), null, cancellationToken);

    /// <summary>Returns the settings of autopilot. A <paramref name="stale"/> read needs no leader, and may be old.</summary>
    public Task<AutopilotConfiguration> GetAutopilotAsync(bool stale = false, CancellationToken cancellationToken = default) =>
        ReadAsync(AutopilotConfiguration.Path, stale, AutopilotConfiguration.Read, cancellationToken);

    /// <summary>Replaces all settings of autopilot.</summary>
    public Task SetAutopilotAsync(AutopilotConfiguration settings, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(settings);
        return WriteAsync(HttpMethod.Put, AutopilotConfiguration.Path, settings.ToJson(), cancellationToken);
    }

    /// <summary>
    /// Replaces them only if they still have the <see cref="AutopilotConfiguration.ModifyIndex"/> of
    /// <paramref name="settings"/>. Returns whether they had.
    /// </summary>
    public async Task<bool> TrySetAutopilotAsync(AutopilotConfiguration settings, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(settings);
        string path = $"{AutopilotConfiguration.Path}?cas={settings.ModifyIndex}";
        ApiReply reply = await WriteAsync(HttpMethod.Put, path, settings.ToJson(), cancellationToken).ConfigureAwait(false);
        bool isDone = reply.Read(static json => json).Flag;
        return isDone || !reply.IsInDoubt
            ? isDone
            : throw (reply with { Problem = "an attempt got no answer, and the next one met a conflict" }).ToException();
    }

    /// <summary>
    /// Returns a variable; <see langword="null"/> if it does not exist. It includes every write that was answered before.
    /// </summary>
    public async Task<Variable?> GetVariableAsync(string path, CancellationToken cancellationToken = default) =>
        await Variables.GetAsync(path, cancellationToken).ConfigureAwait(false) is { } found ? Variable.Of(found) : null;

    /// <summary>Returns the variables with a prefix, without their items and in the order of their paths.</summary>
    public async IAsyncEnumerable<Variable> ListVariablesAsync(
        string prefix = "", [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        string next = "";
        do
        {
            ApiReply page = await Variables.PageAsync(prefix, 100, next, cancellationToken).ConfigureAwait(false);
            foreach (VarData variable in VarClient.Listed(page))
            {
                yield return Variable.Of(variable);
            }

            next = page.Header("X-Nomad-NextToken");
        }
        while (next.Length > 0);
    }

    /// <summary>Creates a variable, or replaces all its items.</summary>
    /// <param name="path">The path.</param>
    /// <param name="items">At least one key and value.</param>
    /// <param name="checkIndex">
    /// The <see cref="Variable.ModifyIndex"/> that it must have; 0 if it must not exist. Without one, a write that is retried
    /// may be applied twice, also after a later write.
    /// </param>
    /// <param name="cancellationToken">Ends the wait, but may not prevent the write.</param>
    public async Task<Variable> PutVariableAsync(
        string path, IReadOnlyDictionary<string, string> items, ulong? checkIndex = null,
        CancellationToken cancellationToken = default) => Variable.Of(
        await Variables.PutAsync(new() { Path = path, Items = items }, checkIndex, cancellationToken).ConfigureAwait(false));

    /// <summary>Deletes a variable, if it exists. With <paramref name="checkIndex"/>, it must have that index.</summary>
    public Task DeleteVariableAsync(string path, ulong? checkIndex = null, CancellationToken cancellationToken = default) =>
        Variables.DeleteAsync(path, checkIndex, cancellationToken);

    /// <summary>
    /// Returns a variable now and after each change, and <see langword="null"/> while it does not exist. It outlasts any
    /// outage. Of changes in quick succession, it may return only the last.
    /// </summary>
    public async IAsyncEnumerable<Variable?> WatchVariableAsync(
        string path, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        (ulong?, long?)? shown = null;
        await foreach (VarData? now in Variables.FollowAsync(path, cancellationToken).ConfigureAwait(false))
        {
            if (shown != (now?.ModifyIndex, now?.ModifyTime))
            {
                shown = (now?.ModifyIndex, now?.ModifyTime);
                yield return now is null ? null : Variable.Of(now);
            }
        }
    }

    /// <summary>Waits for the lock of a variable, through any outage. The variable need not exist.</summary>
    public Task<VariableLock> LockAsync(
        string path, LockOptions? options = null, CancellationToken cancellationToken = default) =>
        TryLockAsync(path, Timeout.InfiniteTimeSpan, options, cancellationToken)!;

    /// <summary>
    /// Takes the lock of a variable; <see langword="null"/> if it is still taken after <paramref name="timeout"/>. It throws if
    /// the cluster is unavailable until then, or for <see cref="ClusterClientOptions.RetryTime"/> if the timeout is zero.
    /// </summary>
    public Task<VariableLock?> TryLockAsync(
        string path, TimeSpan timeout = default, LockOptions? options = null, CancellationToken cancellationToken = default)
    {
        options ??= new();
        ArgumentOutOfRangeException.ThrowIfGreaterThan(timeout, TimeSpan.FromMilliseconds(int.MaxValue));
        timeout = timeout == Timeout.InfiniteTimeSpan ? TimeSpan.MaxValue : timeout;
        ArgumentOutOfRangeException.ThrowIfLessThan(timeout, TimeSpan.Zero);
        if (options.Ttl <= TimeSpan.Zero || options.Delay <= TimeSpan.Zero)
        {
            throw new ArgumentOutOfRangeException(nameof(options), $"Ttl {options.Ttl}, Delay {options.Delay}: must be above 0");
        }

        LockAcquisition acquisition = new(Variables, _lockQueues, VarData.CleanPath(path), options);
        return acquisition.RunAsync(timeout, cancellationToken);
    }

    /// <summary>Closes the connections. Release the locks first: they can no longer be renewed.</summary>
    public void Dispose() => Servers.Dispose();

    private async Task<T> ReadAsync<T>(string path, bool stale, Func<JsonFields, T> read, CancellationToken cancellation)
        where T : class
    {
        path += stale ? "?stale" : "";
        ApiReply reply = await _send(HttpMethod.Get, path, null, cancellation).ConfigureAwait(false);
        return reply.Read(read);
    }

    private async Task<ApiReply> WriteAsync(HttpMethod method, string path, string? body, CancellationToken cancellation)
    {
        ApiReply reply = await _send(method, path, body, cancellation).ConfigureAwait(false);
        return reply.Status is 200 ? reply : throw reply.ToException();
    }
}
