using RaftSim.Server;

namespace RaftSim.Simulation.Faults;

/// <summary>
/// The access control of one server's API, from its start to its stop. It sends the requests that <see cref="AclRecordCache{T}"/>
/// decides on, as the HTTP layer does.
/// </summary>
internal sealed class SimAccessControl(World world, int server)
{
    /// <summary>The name prefix of token and policy records.</summary>
    public const string Prefix = "acl/";

    private readonly int _incarnation = world.At(server).Incarnation;

    /// <summary>Whether the server still runs.</summary>
    public bool IsRunning => world.IsUp(server) && world.At(server).Incarnation == _incarnation;

    /// <summary>The cache of the ACL records.</summary>
    public AclRecordCache<RawAclRecordView> Cache { get; private set; } = new(Prefix, RawAclRecordView.None);

    /// <summary>Checks a token, and continues whatever the verdict is. The callback is not called if the server stops.</summary>
    public void Check(FaultContext fault, string token, bool isWrite, Action onDone)
    {
        TokenCheck check = TokenCheck.Begin(world, server);
        Update(fault, isStale: true, isDone =>
        {
            check.HasFailed |= !isDone;
            bool isOnTime = IsRunning && world.At(server).PausedUntil <= world.Timeline.Now;
            check.HasNoOtherLeader = isOnTime && Cache.IsAuthoritative(world.Node(server).Consensus?.Role);
            if (check.HasNoOtherLeader || Cache.IsSufficient(IsAllowed(), isWrite))
            {
                Decide();
                return;
            }

            Send(fault, new GetAgentRequest(), null, reply =>
            {
                AgentReply? agent = reply as AgentReply;
                check.HasFailed |= agent is null;
                check.HasNoOtherLeader = agent?.Status is { } status && (status.Leader.IsNone || status.Leader == status.Self);
                RunSteps(new(Cache.CatchUp(agent)));
            });
        });

        bool IsAllowed() => Cache.View.Records.ContainsKey(token);

        void RunSteps(Queue<CatchUpStep> steps)
        {
            if (!steps.TryDequeue(out CatchUpStep step))
            {
                Decide();
            }
            else if (step == CatchUpStep.Complete)
            {
                Cache = Cache with { IsComplete = true };
                RunSteps(steps);
            }
            else
            {
                Update(fault, step == CatchUpStep.ReadLocal, Next,
                    step == CatchUpStep.ReadLeaderWithTimeout ? Cache.LeaderTimeout : null);
            }

            void Next(bool isDone)
            {
                check.HasFailed |= !isDone;
                RunSteps(steps);
            }
        }

        void Decide()
        {
            world.Listeners.TokenCheckEnded?.Invoke(check, Cache, IsAllowed() && !isWrite);
            onDone();
        }
    }

    /// <summary>Refreshes the cache, and reports to the callback whether that succeeded.</summary>
    public void Update(FaultContext fault, bool isStale, Action<bool> onDone, Duration? timeout = null)
    {
        if (isStale && IsRunning && world.Node(server) is { IsStarted: true } node && Cache.Includes(node.State.RecordsIndex))
        {
            onDone(true);
            return;
        }

        Send(fault, Cache.Request(isStale), timeout, reply =>
        {
            if (reply is RecordsReply records)
            {
                Cache = Cache.With(records, isStale);
            }

            onDone(reply is RecordsReply);
        });
    }

    // Unless the cache specifies a timeout, the API waits as long as the server takes.
    private void Send(FaultContext fault, ServerRequest request, Duration? timeout, Action<ServerReply?> onDone)
    {
        if (IsRunning)
        {
            fault.Send(server, request, Continue, timeout ?? Rule.LengthMax);
        }

        void Continue(ServerReply? reply)
        {
            if (IsRunning)
            {
                onDone(reply);
            }
        }
    }
}
