using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>The request for a new cluster in one simulated data directory.</summary>
/// <param name="clock">Returns the time of the world.</param>
internal sealed class SimInitRequest(Func<Duration> clock) : IInitRequest
{
    /// <summary>When the latest request expires, or was withdrawn; <see langword="null"/> if there never was one.</summary>
    public Duration? EndsAt { get; private set; }

    /// <summary>How many requests were created.</summary>
    public int Number { get; private set; }

    /// <summary>Whether the directory has a pending request that its server has read.</summary>
    public bool IsKnown { get => field && clock() < EndsAt; private set; }

    /// <inheritdoc/>
    public string QuotedDirectory => "DIR";

    /// <summary>Creates a request. One with a short lifetime stands for a request that is almost an hour old.</summary>
    public void Create(Duration lifetime)
    {
        Number++;
        IsKnown = false;
        EndsAt = EndsAt > clock() + lifetime ? EndsAt : clock() + lifetime;
    }

    /// <inheritdoc/>
    public bool IsPending()
    {
        IsKnown = true;
        return IsKnown;
    }

    /// <summary>Returns <see langword="null"/>, because a simulated request has no date.</summary>
    public string? DescribeExpiredDate() => null;

    /// <inheritdoc/>
    public bool Withdraw()
    {
        bool wasPending = clock() < EndsAt;
        if (wasPending)
        {
            EndsAt = clock();
        }

        return wasPending;
    }
}
