namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Ends the background loops of a test: on request, or when it is disposed because the test has failed.</summary>
internal sealed class StopSignal : IDisposable
{
    private volatile bool _isSet;

    public bool IsSet => _isSet;

    public void Set() => _isSet = true;

    public void Dispose() => Set();
}
