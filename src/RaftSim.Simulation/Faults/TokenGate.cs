using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Faults;

/// <summary>
/// The access control of one server's API, from its start to its stop. It sends the requests that <see cref="RecordCopy{T}"/>
/// decides on, as the HTTP layer does.
/// </summary>
internal sealed class TokenGate(SimWorld world, int server)
{
    /// <summary>The name prefix of token and policy records.</summary>
    public const string Prefix = "acl/";

    private readonly int _incarnation = world.At(server).Incarnation;
    private readonly TokenChecks? _judge = world.Checkers.Find<TokenChecks>();

    /// <summary>Whether the server still runs.</summary>
    public bool IsOpen => world.IsUp(server) && world.At(server).Incarnation == _incarnation;

    /// <summary>The latest cached copy of the ACL records.</summary>
    public RecordCopy<RecordSet> Copy { get; private set; } = new(Prefix, RecordSet.None);

    /// <summary>Checks a token, and continues whatever the verdict is. The callback is not called if the server stops.</summary>
    public void Check(FaultStrike strike, string token, bool isChange, Action then)
    {
        TokenChecks.Check? check = _judge?.Begin(server);
        Update(strike, isStale: true, isDone =>
        {
            check?.HasFailed |= !isDone;
            if (Copy.IsEnough(IsAllowed(), isChange))
            {
                Decide();
                return;
            }

            Ask(strike, new GetAgentRequest(), null, reply =>
            {
                AgentReply? agent = reply as AgentReply;
                check?.HasFailed |= agent is null;
                check?.HasNoOtherLeader = agent?.Status is { } status && (status.Leader.IsNone || status.Leader == status.Self);
                Take(new(Copy.CatchUp(agent)));
            });
        });

        bool IsAllowed() => Copy.Known.Records.ContainsKey(token);

        void Take(Queue<CatchUpStep> steps)
        {
            if (!steps.TryDequeue(out CatchUpStep step))
            {
                Decide();
            }
            else if (step == CatchUpStep.Complete)
            {
                Copy = Copy with { IsComplete = true };
                Take(steps);
            }
            else
            {
                Update(strike, step == CatchUpStep.ReadOwn, Next, step == CatchUpStep.AskLeaderBriefly ? Copy.Patience : null);
            }

            void Next(bool isDone)
            {
                check?.HasFailed |= !isDone;
                Take(steps);
            }
        }

        void Decide()
        {
            _judge?.Decided(check!, Copy, IsAllowed() && !isChange);
            then();
        }
    }

    /// <summary>Refreshes the cached copy, and reports to the callback whether that succeeded.</summary>
    public void Update(FaultStrike strike, bool isStale, Action<bool> then, Duration? patience = null)
    {
        if (isStale && IsOpen && world.Node(server) is { IsStarted: true } node && Copy.Includes(node.State.RecordsIndex))
        {
            then(true);
            return;
        }

        Ask(strike, Copy.Request(isStale), patience, reply =>
        {
            Copy = reply is RecordsReply records ? Copy.With(records, isStale) : Copy;
            then(reply is RecordsReply);
        });
    }

    // Unless the copy specifies a timeout, the API waits as long as the server takes.
    private void Ask(FaultStrike strike, ServerRequest request, Duration? patience, Action<ServerReply?> then)
    {
        if (IsOpen)
        {
            strike.Ask(server, request, Continue, patience ?? SimWorld.DurationMax);
        }

        void Continue(ServerReply? reply)
        {
            if (IsOpen)
            {
                then(reply);
            }
        }
    }
}
