using RaftSim.Server;

namespace RaftSim.Testing;

/// <summary>Opens and closes the transports of one test.</summary>
/// <param name="open">Opens the transport of an endpoint, and gives the endpoint an address if it has none yet.</param>
internal class TransportHarness(Func<TransportEndpoint, ITransport> open) : IAsyncDisposable
{
    /// <summary>A generous timeout, so that a broken transport cannot hang the test.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    public static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(10);

    private readonly SemaphoreSlim _changed = new(0);
    private readonly List<TransportEndpoint> _endpoints = [];

    public IReadOnlyList<TransportEndpoint> Endpoints => [.. _endpoints];

    /// <summary>Adds a server without opening its transport.</summary>
    public TransportEndpoint Add()
    {
        TransportEndpoint endpoint = new(new($"server-{_endpoints.Count + 1}")) { OnArrival = () => _changed.Release() };
        _endpoints.Add(endpoint);
        return endpoint;
    }

    /// <summary>Starts a new server that listens at its own address.</summary>
    public async Task<TransportEndpoint> StartAsync()
    {
        TransportEndpoint endpoint = Add();
        await OpenAsync(endpoint);
        return endpoint;
    }

    /// <summary>Makes an endpoint listen, at the same address as before.</summary>
    public async Task OpenAsync(TransportEndpoint endpoint) => endpoint.Transport = await Task.Run(() => open(endpoint));

    /// <summary>Closes the transport of an endpoint.</summary>
    public static async Task CloseAsync(TransportEndpoint endpoint)
    {
        if (endpoint.Transport is { } transport)
        {
            endpoint.Transport = null;
            endpoint.Unblock();
            await TestTransports.DisposeAsync(transport);
        }
    }

    /// <summary>Waits in real time until a condition holds; false if it does not within <see cref="Timeout"/>.</summary>
    /// <param name="condition">Checked after each arrival.</param>
    /// <param name="retry">Called repeatedly, as servers retransmit messages.</param>
    public async Task<bool> RunUntilAsync(Func<bool> condition, Action? retry = null)
    {
        using CancellationTokenSource timeout = new(Timeout);
        while (!condition())
        {
            if (timeout.IsCancellationRequested)
            {
                return false;
            }

            retry?.Invoke();
            await _changed.WaitAsync(RetryInterval, CancellationToken.None);
        }

        return true;
    }

    /// <summary>Closes all endpoints.</summary>
    public async ValueTask DisposeAsync()
    {
        foreach (TransportEndpoint endpoint in _endpoints)
        {
            await CloseAsync(endpoint);
        }
    }
}
