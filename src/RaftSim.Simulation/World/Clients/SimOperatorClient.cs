using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>Sends the requests of <see cref="SimOperatorExtensions"/>, and runs the world until their replies arrive.</summary>
/// <param name="world">The world.</param>
/// <param name="via">The server that gets every request; <see langword="null"/> to follow the leader.</param>
internal sealed class SimOperatorClient(World world, int? via)
{
    private const int RetryElectionTimeouts = 15;

    private string Context => $"seed {world.Seed}, at {world.Now.Rounded()}" + string.Concat(
        from server in world.Servers where !server.IsUp && world.IsPresent(server.Number) select $", s{server.Number} down");

    public T Send<T>(ServerRequest request)
        where T : ServerReply
    {
        // A leader that is cut off would accept a write, and leave its outcome unknown. It cannot serve a read.
        ServerReply? read = request.IsWrite && via is null ? Retry(new GetRaftConfigurationRequest(Stale: false)) : null;
        ServerReply reply = read as ErrorReply ?? Retry(request);
        return reply is ErrorReply error
            ? throw Failure($"{request.GetType().Name} failed with {error.Kind}: {error.Text}")
            : (T)reply;
    }

    public AutopilotState Wait(HealthWait wait)
    {
        Duration calledAt = world.Now;
        Duration end = calledAt + wait.Limit;
        while (world.Now < end)
        {
            Duration sentAt = ElapsedOnLeader();
            ServerReply? reply = Attempt(new GetAutopilotHealthRequest(), end - world.Now);
            if (reply is not null && wait.Observe(reply, sentAt, Elapsed()) is { } report)
            {
                return report;
            }

            world.RunFor(HealthWait.Interval);
        }

        end = world.Now + HealthWait.ExplanationTimeout;
        Duration lastSentAt = ElapsedOnLeader();
        if (wait.NeedsReadAtLimit()
            && wait.ObserveAtLimit(Ask(new GetAutopilotHealthRequest()), lastSentAt, Elapsed()) is { } last)
        {
            return last;
        }

        ServerReply? explanation = Ask(new GetAutopilotExplanationRequest());
        throw new TimeoutException($"{Context}: {wait.DescribeTimeout(explanation, Elapsed())}");

        Duration Elapsed() => world.Now - calledAt;

        // The leader's clock may be slow, and understate the ages.
        Duration ElapsedOnLeader() =>
            Elapsed() - new Duration((long)((Int128)Elapsed().Nanos * world.Options.DriftPpmMax / 1_000_000));

        ServerReply? Ask(ServerRequest read) => via is int server && !world.IsUp(server) ? null : Attempt(read, end - world.Now);
    }

    private InvalidOperationException Failure(string reason) => new($"{Context}: {reason}");

    // These errors have had no effect.
    private static bool MayRetry(ServerRequest request, ServerReply reply) => reply
        is ErrorReply { Kind: ServerErrorKind.NoLeader or ServerErrorKind.NotReady }
        or ErrorReply { Kind: ServerErrorKind.Refused, Reason: ReasonCode.Unavailable }
        || (reply is ErrorReply { Kind: ServerErrorKind.OutcomeUnknown } && !request.IsWrite);

    private ServerReply Retry(ServerRequest request)
    {
        ServerOptions options = world.ServerOf(via ?? 0, nameof(via)).Options;
        Duration retryTime = new(Math.Max(OperatorRetries.Time.Nanos, options.ElectionTimeout.Nanos * RetryElectionTimeouts));
        Duration end = world.Now + retryTime;
        while (true)
        {
            ServerReply reply = Attempt(request, retryTime + options.RpcHoldTimeout + options.RequestTimeout)
                ?? new ErrorReply(ServerErrorKind.OutcomeUnknown, "the server has stopped, or has not replied in time");
            if (!MayRetry(request, reply) || world.Now >= end)
            {
                return reply;
            }

            world.RunFor(OperatorRetries.Interval);
        }
    }

    // Returns null if there is no reply. A read does not wait for a paused server once another one leads.
    private ServerReply? Attempt(ServerRequest request, Duration limit)
    {
        if (world.Loop.IsRunning)
        {
            throw Failure("this operation advances time, so RunUntil or a checker must not call it: use WaitForHealth");
        }

        int server = ChooseServer();
        if (!world.ServerOf(server, nameof(via)).IsUp)
        {
            return via is null ? HostReplies.Unavailable("no server is running") : throw Failure($"server {via} is down");
        }

        SimRequest sent = world.Request(server, request);
        world.RunUntil(() => sent.IsOver || (!request.IsWrite && ChooseServer() != server), limit);
        return sent.Reply is { } reply ? OperatorRetries.Normalize(request, reply) : null;
    }

    private int ChooseServer() => via ?? (world.Leader is int leader && IsServing(leader)
        ? leader
        : Enumerable.Range(0, world.ServerCount).FirstOrDefault(IsServing));

    private bool IsServing(int server) => world.At(server) is { IsUp: true, IsStopping: false };
}
