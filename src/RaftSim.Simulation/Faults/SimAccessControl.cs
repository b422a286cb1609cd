using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Faults;

/// <summary>
/// The access control of one server's API, from its start to its stop. It sends the requests that <see cref="RecordCache{T}"/>
/// decides on, as the HTTP layer does.
/// </summary>
internal sealed class SimAccessControl(SimWorld world, int server)
{
    /// <summary>The name prefix of token and policy records.</summary>
    public const string Prefix = "acl/";

    private readonly int _incarnation = world.At(server).Incarnation;
    private readonly TokenAuthChecker? _checker = world.Checkers.Find<TokenAuthChecker>();

    /// <summary>Whether the server still runs.</summary>
    public bool IsOpen => world.IsUp(server) && world.At(server).Incarnation == _incarnation;

    /// <summary>The cache of the ACL records.</summary>
    public RecordCache<RecordSet> Copy { get; private set; } = new(Prefix, RecordSet.None);

    /// <summary>Checks a token, and continues whatever the verdict is. The callback is not called if the server stops.</summary>
    public void Check(FaultContext fault, string token, bool isChange, Action onDone)
    {
        TokenAuthChecker.AuthCheck? check = _checker?.Begin(server);
        Update(fault, isStale: true, isDone =>
        {
            check?.HasFailed |= !isDone;
            if (Copy.IsSufficient(IsAllowed(), isChange))
            {
                Decide();
                return;
            }

            Send(fault, new GetAgentRequest(), null, reply =>
            {
                AgentReply? agent = reply as AgentReply;
                check?.HasFailed |= agent is null;
                check?.HasNoOtherLeader = agent?.Status is { } status && (status.Leader.IsNone || status.Leader == status.Self);
                RunSteps(new(Copy.CatchUp(agent)));
            });
        });

        bool IsAllowed() => Copy.Known.Records.ContainsKey(token);

        void RunSteps(Queue<CatchUpStep> steps)
        {
            if (!steps.TryDequeue(out CatchUpStep step))
            {
                Decide();
            }
            else if (step == CatchUpStep.Complete)
            {
                Copy = Copy with { IsComplete = true };
                RunSteps(steps);
            }
            else
            {
                Update(fault, step == CatchUpStep.ReadLocal, Next,
                    step == CatchUpStep.ReadLeaderWithTimeout ? Copy.LeaderTimeout : null);
            }

            void Next(bool isDone)
            {
                check?.HasFailed |= !isDone;
                RunSteps(steps);
            }
        }

        void Decide()
        {
            _checker?.Decided(check!, Copy, IsAllowed() && !isChange);
            onDone();
        }
    }

    /// <summary>Refreshes the cache, and reports to the callback whether that succeeded.</summary>
    public void Update(FaultContext fault, bool isStale, Action<bool> onDone, Duration? timeout = null)
    {
        if (isStale && IsOpen && world.Node(server) is { IsStarted: true } node && Copy.Includes(node.State.RecordsIndex))
        {
            onDone(true);
            return;
        }

        Send(fault, Copy.Request(isStale), timeout, reply =>
        {
            Copy = reply is RecordsReply records ? Copy.With(records, isStale) : Copy;
            onDone(reply is RecordsReply);
        });
    }

    // Unless the cache specifies a timeout, the API waits as long as the server takes.
    private void Send(FaultContext fault, ServerRequest request, Duration? timeout, Action<ServerReply?> onDone)
    {
        if (IsOpen)
        {
            fault.Send(server, request, Continue, timeout ?? SimWorld.DurationMax);
        }

        void Continue(ServerReply? reply)
        {
            if (IsOpen)
            {
                onDone(reply);
            }
        }
    }
}
