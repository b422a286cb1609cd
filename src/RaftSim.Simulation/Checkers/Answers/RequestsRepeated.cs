using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that one lost message does not fail a request that is safe to repeat: a follower sends it again every second until it
/// gives up. Only requests that never wait for the follower's own state machine are judged.
/// </summary>
internal sealed class RequestsRepeated(SimWorld world) : IChecker
{
    // A second, the time between two checks, and as much again for a slow clock.
    private static readonly Duration _gapMax = Duration.Milliseconds(2_500);

    private readonly PerServer<Lookup<ServerRequest, Duration>> _sentAt = new(_ => new(ReferenceEqualityComparer.Instance));
    private readonly PerServer<Duration> _followsSince = new(_ => default);

    /// <inheritdoc/>
    public string Name => "requests-repeated";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        if ((observation.Changes & (RaftChanges.Leader | RaftChanges.Term)) != RaftChanges.None)
        {
            _followsSince[observation.Server] = world.Now;
        }
    }

    /// <inheritdoc/>
    public void Sent(int server, in Envelope envelope)
    {
        if (envelope.Message.Kind == ServerMessageKind.Forward
            && envelope.Message.Body is ForwardedRequest { Request: var request }
            && request is GetRaftConfigurationRequest or GetAutopilotConfigRequest or GetAutopilotHealthRequest
                or GetAutopilotExplanationRequest or KeepSessionRequest or CloseSessionRequest)
        {
            _sentAt[server][request] = world.Now;
        }
    }

    /// <inheritdoc/>
    public void Replied(in ReplyObservation observation)
    {
        // A program that cuts links itself does not record that as a disturbance.
        if (!_sentAt[observation.Server].TryTake(observation.Request, out Duration sent) || !world.IsExplored
            || observation.Reply is not ErrorReply { Kind: ServerErrorKind.NoLeader or ServerErrorKind.OutcomeUnknown } error
            || error.Forwarded || _followsSince[observation.Server] >= sent || world.IsCopy(observation.Server))
        {
            return;
        }

        HasJudged = true;
        if (world.Now - sent > _gapMax
            && world.Servers.ToArray().All(server => server is { IsUp: true, Impairments: 0 } && server.DisturbedAt < sent.Nanos))
        {
            throw new ViolationException(Name, $"server {observation.Server} gave up {observation.Request}, but has not sent it "
                + $"to its leader for {(world.Now - sent).Rounded()}");
        }
    }
}
