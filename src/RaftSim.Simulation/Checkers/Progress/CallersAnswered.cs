using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that clients do not wait too long for a write that was sent to a leader that has since been replaced. The receiving
/// server must report an unknown outcome within one election timeout of following the next leader, by its own clock. Only a
/// write that waits for the state machine may take longer.
/// </summary>
/// <param name="clock">Returns a server's clock, by its number.</param>
/// <param name="timeoutOf">Returns a server's election timeout.</param>
/// <param name="isApplying">
/// Returns whether a server has committed entries that its state machine has not applied yet.
/// </param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class CallersAnswered(
    Func<int, MonoTime> clock, Func<int, Duration> timeoutOf, Func<int, bool> isApplying) : IChecker
{
    private readonly PerServer<Asked> _asked = new(_ => new Asked());

    /// <inheritdoc/>
    public string Name => "callers-answered";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Stopped(int server) => _asked[server] = new Asked();

    /// <inheritdoc/>
    public void Sent(int server, in Envelope envelope)
    {
        if (envelope.Message.Body is ForwardedRequest forwarded && Rulebook.IsForOnce(forwarded.Request))
        {
            _asked[server].SentIn[forwarded.Command] = (forwarded.Request, forwarded.Term);
        }
    }

    /// <inheritdoc/>
    public void Received(int server, in Envelope envelope) => _asked[server].SteppedAt = clock(server);

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        Asked asked = _asked[observation.Server];
        asked.SteppedAt = clock(observation.Server);
        ref readonly RaftStatus now = ref observation.Now;
        if (now.Term != asked.Term || now.Leader != asked.Leader)
        {
            (asked.Term, asked.Leader, asked.Since) = (now.Term, now.Leader, asked.SteppedAt);
        }

        if (now.Role == RaftRole.Leader)
        {
            // The log of the new leader itself decides the outcome from now on.
            asked.SentIn.Clear();
        }
    }

    /// <inheritdoc/>
    public void Replied(in ReplyObservation observation)
    {
        ServerRequest request = observation.Request;
        if (!Rulebook.IsForOnce(request))
        {
            return;
        }

        Asked asked = _asked[observation.Server];
        foreach ((CommandId command, (ServerRequest sent, Term term)) in asked.SentIn)
        {
            if (ReferenceEquals(sent, request))
            {
                asked.SentIn.Remove(command);
                RequireSoon(observation, asked, term);
                return;
            }
        }
    }

    // A reply is late only if the server has made a step after the timeout. A paused or busy server had no chance to
    // reply earlier.
    private void RequireSoon(in ReplyObservation observation, Asked asked, Term term)
    {
        if (asked.Leader.IsNone || asked.Term <= term)
        {
            return;
        }

        // Only an unknown outcome can be late: any other reply justifies the wait.
        HasJudged = true;
        if (observation.Reply is not ErrorReply { Kind: ServerErrorKind.OutcomeUnknown })
        {
            return;
        }

        bool isLate = asked.SteppedAt >= asked.Since + timeoutOf(observation.Server)
            && clock(observation.Server) > asked.SteppedAt;
        if (isLate && !isApplying(observation.Server))
        {
            Duration followed = clock(observation.Server) - asked.Since;
            throw new ViolationException(Name, $"server {observation.Server} sent a write to the leader of term {term} and has "
                + $"followed the leader of term {asked.Term} for {followed.Rounded()}, but reports an unknown outcome only now");
        }
    }

    private sealed class Asked
    {
        /// <summary>The writes that were sent to a leader, each with the term in which it was sent.</summary>
        public SortedDictionary<CommandId, (ServerRequest Request, Term Term)> SentIn { get; } =
            new(Comparer<CommandId>.Create(static (x, y) => x.Sequence.CompareTo(y.Sequence)));

        public Term Term { get; set; }

        public ServerId Leader { get; set; }

        /// <summary>When the server began to follow this leader.</summary>
        public MonoTime Since { get; set; }

        public MonoTime SteppedAt { get; set; }
    }
}
