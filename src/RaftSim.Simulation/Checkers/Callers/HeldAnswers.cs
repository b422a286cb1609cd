namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Buffers replies until the end of the step that produced them, because only then is it known what that step committed.
/// </summary>
internal sealed class HeldAnswers
{
    private readonly List<ReplyObservation> _answers = [];

    /// <summary>Adds a reply.</summary>
    public void Add(in ReplyObservation answer) => _answers.Add(answer);

    /// <summary>Removes the latest reply of a server and returns it; returns false if the server has no reply.</summary>
    public bool TryTake(int server, out ReplyObservation answer)
    {
        int at = _answers.Count - 1;
        while (at >= 0 && _answers[at].Server != server)
        {
            at--;
        }

        answer = at >= 0 ? _answers[at] : default;
        if (at >= 0)
        {
            _answers.RemoveAt(at);
        }

        return at >= 0;
    }
}
