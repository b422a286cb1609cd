namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Buffers replies until the end of the step that produced them, because only then is it known what that step committed.
/// </summary>
internal sealed class ReplyBuffer
{
    private readonly List<ReplyObservation> _replies = [];

    /// <summary>Adds a reply.</summary>
    public void Add(in ReplyObservation reply) => _replies.Add(reply);

    /// <summary>Removes the latest reply of a server and returns it; returns false if the server has no reply.</summary>
    public bool TryTake(int server, out ReplyObservation reply)
    {
        int at = _replies.Count - 1;
        while (at >= 0 && _replies[at].Server != server)
        {
            at--;
        }

        reply = at >= 0 ? _replies[at] : default;
        if (at >= 0)
        {
            _replies.RemoveAt(at);
        }

        return at >= 0;
    }
}
