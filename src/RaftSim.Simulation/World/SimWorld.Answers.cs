using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

// Connects the judges of replies to the world.
public sealed partial class SimWorld
{
    /// <summary>Follows each request to its reply; <see langword="null"/> in a world without checkers.</summary>
    internal TrueAnswers? Replies { get; private set; }

    /// <summary>Whether the state machines are <see cref="TallyMachine"/>.</summary>
    internal bool IsTally => _linearizability.IsTally;

    /// <summary>Whether the seed has drawn the world, and not for a what-if question. Only then it gets rare requests.</summary>
    internal bool IsExplored => _isSwarm && Stage?.Teller is null;

    /// <summary>For tests: replaces the reply that a server gives to a caller.</summary>
    internal Func<ServerRequest, ServerReply, ServerReply>? Falsify { get; set; }

    private IChecker[] StartJudges()
    {
        Replies = new TrueAnswers(this, _history, _settings);
        return
        [
            Replies, Replies.Calm, Replies.Failures, new RequestsRepeated(this), new LostWritesResent(this, _history),
            .. Replies.Judges,
        ];
    }

    // This may stop servers, so it comes after all other checks.
    private void RequireCalmAnswers()
    {
        if (_liveness is not null && IsExplored && IsTally && Replies is not null)
        {
            Replies.Calm.Check();
        }
    }
}
