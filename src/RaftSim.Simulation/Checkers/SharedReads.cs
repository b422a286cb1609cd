namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks the callers that share one read. The request is sent once, to their server, after all of them have come, and soon
/// after that. It is cancelled exactly when all of them have given up. Source: docs/ARCHITECTURE.md, Threads.
/// </summary>
/// <param name="server">The number of the server that the request goes to.</param>
internal sealed class SharedReads(int server)
{
    public const string Name = "shared-reads";

    private int _callers;
    private bool _isSent;
    private bool _isCancelled;

    /// <summary>The longest wait: 100 ms for the request before, and 1 ms for further callers.</summary>
    public static Duration WaitMax => Duration.Milliseconds(101);

    /// <summary>Checks a caller that wants to ask a server, and will get the reply to this request.</summary>
    public void Joined(int wanted)
    {
        _callers++;
        Require(wanted == server, "a caller of another server shares the request");
        Require(!_isSent, "a caller shares a request that was sent before it came");
        Require(!_isCancelled, "a caller shares a request that was cancelled");
    }

    /// <summary>Checks a caller that gives up, and whether the request is cancelled because of that.</summary>
    public void Left(bool cancels)
    {
        _isCancelled = cancels;
        Require(cancels == (--_callers == 0), cancels ? "a caller loses its request" : "a request without callers goes on");
    }

    /// <summary>Checks that the request may be sent.</summary>
    public void Sent()
    {
        Require(!_isSent && !_isCancelled, "a request is sent again, or after it was cancelled");
        _isSent = true;
    }

    /// <summary>Checks the request more than <see cref="WaitMax"/> after a caller came.</summary>
    public void Waited() => Require(_isSent || _isCancelled, "callers still wait for their request to be sent");

    private void Require(bool holds, string otherwise)
    {
        if (!holds)
        {
            throw new ViolationException(Name, $"at server {server}, {otherwise}");
        }
    }
}
