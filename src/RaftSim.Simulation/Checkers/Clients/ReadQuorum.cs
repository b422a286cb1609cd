using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that a non-stale query is served only after a majority has confirmed the leader (dissertation §6.4). A voter
/// confirms by sending any message after the query began, or by a lease promise that lasted until then, in true time. An
/// unconfirmed read is rarely stale, so this checks the confirmation itself, not only the result.
/// </summary>
internal sealed class ReadQuorum(IReadOnlyWorld world) : IChecker
{
    // The true time up to which each server has confirmed the leader.
    private readonly PerServer<long> _confirmedUntil = new(_ => -1);

    // The id under which it has done so. A lease promise outlasts the disk of the server that gave it.
    private readonly PerServer<ServerId> _ids = new(_ => default);

    // The last time at which it was ambiguous which voters count: a configuration or an id changed, or a clone took part.
    private long _ambiguousAt;

    /// <inheritdoc/>
    public string Name => "reads-confirmed";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Sent(int server, in Envelope envelope) => Confirm(server, world.Now.Nanos);

    /// <inheritdoc/>
    public void Received(int server, in Envelope envelope)
    {
        if (envelope.Message is { Kind: ServerMessageKind.Raft, Raft.Kind: RaftMessageKind.Heartbeat }
            && world.At(server) is { Options: { ReadLease: true } options } follower)
        {
            Confirm(server, follower.Clock.SimTimeOf(follower.TimeAt(world.Now.Nanos) + options.ElectionTimeout));
        }
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        if (_ids[observation.Server] != observation.Now.Self)
        {
            _ids[observation.Server] = observation.Now.Self;
            _ambiguousAt = Math.Max(_ambiguousAt, _confirmedUntil[observation.Server]);
        }

        if (observation.Now.ConfigurationIndex != observation.Before.ConfigurationIndex)
        {
            _ambiguousAt = Math.Max(_ambiguousAt, world.Now.Nanos);
        }
    }

    /// <inheritdoc/>
    public void Replied(in ReplyObservation observation)
    {
        long requestedAt = observation.AskedAt.Nanos;
        SimServer receiver = world.At(observation.Server);
        if (observation is not { Request: QueryRequest { Stale: false }, Reply: QueryReply } || requestedAt <= _ambiguousAt)
        {
            return;
        }

        bool isConfigSettled = world.Leader is int leader
            && world.Status(leader).ConfigurationIndex == receiver.Status.ConfigurationIndex
            && receiver.Status.Commit >= receiver.Status.ConfigurationIndex;
        bool hasUnsafeLease = receiver.Options.ReadLease && receiver.Options.ClockDriftPpmMax < world.Options.DriftPpmMax;
        if (!isConfigSettled || hasUnsafeLease)
        {
            return;
        }

        Configuration configuration = receiver.Status.Configuration;
        int confirmations = 0;
        foreach (SimServer server in world.Servers)
        {
            bool hasConfirmed = server == receiver || _confirmedUntil[server.Number] >= requestedAt;
            ServerId id = _ids[server.Number].IsNone ? server.Status.Self : _ids[server.Number];
            if (hasConfirmed && configuration.IsVoter(id))
            {
                confirmations++;
            }
        }

        HasJudged = true;
        if (confirmations < ReferenceRules.Majority(configuration))
        {
            throw new ViolationException(Name, $"server {receiver.Number} served a query, but only {confirmations} of "
                + $"{configuration.VoterCount} voters have sent anything or were bound by a lease since it began");
        }
    }

    private void Confirm(int server, long until)
    {
        if (world.IsClone(server))
        {
            _ambiguousAt = Math.Max(_ambiguousAt, until);
        }
        else
        {
            _confirmedUntil[server] = Math.Max(_confirmedUntil[server], until);
        }
    }
}
