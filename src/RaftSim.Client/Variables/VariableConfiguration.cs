using Microsoft.Extensions.Configuration;

namespace RaftSim.Client;

/// <summary>A configuration provider that exposes a variable's items as settings, and reloads them when they change.</summary>
internal sealed class VariableConfiguration(VarClient client, string path, bool isOptional) : ConfigurationProvider, IDisposable
{
    private readonly Lock _gate = new();
    private CancellationTokenSource? _watch;

    /// <inheritdoc/>
    public override void Load()
    {
        VarData? variable = null;
        try
        {
            variable = BlockingCall.Wait(client.GetAsync(path, CancellationToken.None));
        }
        catch (ClusterException e) when (e.Kind is ClusterErrorKind.Unavailable && (isOptional || _watch is not null))
        {
            Report(e);
            if (_watch is not null)
            {
                return;
            }
        }

        if (variable is null && !isOptional && _watch is null)
        {
            throw new ClusterException(ClusterErrorKind.Refused, $"variable \"{path}\" does not exist, and is not optional");
        }

        // The previous watch may already be ahead of this read. Restarting the watch from this value ensures that no change is
        // missed.
        lock (_gate)
        {
            Data = SettingsOf(variable);
            _watch?.Cancel();
            _watch = new();
            _ = WatchAsync(variable, _watch.Token);
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _watch?.Cancel();

    /// <inheritdoc/>
    public override string ToString() => $"variable {path}";

    private Dictionary<string, string?> SettingsOf(VarData? variable)
    {
        Dictionary<string, string?> settings = new(StringComparer.OrdinalIgnoreCase);
        foreach ((string key, string value) in variable?.Items?.ToArray() ?? [])
        {
            if (!settings.TryAdd(key.Replace("__", ConfigurationPath.KeyDelimiter, StringComparison.Ordinal), value))
            {
                throw new FormatException($"key \"{key}\" of variable \"{path}\": must occur only once, in any letter case");
            }
        }

        return settings;
    }

    private async Task WatchAsync(VarData? loaded, CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                await foreach (VarData? current in client.WatchAsync(path, cancellation).ConfigureAwait(false))
                {
                    if (!VarData.HaveSameItems(current, loaded))
                    {
                        loaded = current;
                        Replace(current, cancellation);
                    }
                }
            }
            catch (Exception e) when (e is ClusterException or AggregateException or FormatException)
            {
                // Keep watching: a revoked permission may be granted again, and the next values may be valid.
                Report(e);
                TimeSpan backoff = e is ClusterException ? VarClient.WaitTime : TimeSpan.Zero;
                await Task.Delay(backoff, client.Servers.Options.Time, cancellation).ConfigureAwait(false);
            }
        }
    }

    private void Replace(VarData? variable, CancellationToken cancellation)
    {
        lock (_gate)
        {
            cancellation.ThrowIfCancellationRequested();
            Data = SettingsOf(variable);
        }

        OnReload();
    }

    private void Report(Exception failure) =>
        client.Servers.Options.Log?.Invoke($"Loading the settings in \"{path}\" has failed: {failure.Message}");
}
