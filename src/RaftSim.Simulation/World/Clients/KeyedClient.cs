using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>
/// A client that sends commands with idempotency keys, and retries them as a real one does, over a faulty connection. It also
/// repeats earlier commands, and reuses their keys for other ones. All of this depends only on the draws.
/// </summary>
internal sealed class KeyedClient(World world)
{
    // The sub-stream of a call's draw for its connection.
    private const int LinkPart = 0;

    // Much shorter than a real client's, so that calls give up within a run.
    private static readonly Duration _retryFor = Duration.Seconds(4);

    private readonly List<ProposeRequest> _sent = [];

    /// <summary>Begins one call, whose first attempt goes to <paramref name="server"/>.</summary>
    public void Act(Draw draw, int server, Func<byte[]> payload)
    {
        int action = _sent.Count == 0 ? int.MaxValue : draw.Below(ClientKey.Act, 8);
        ProposeRequest request = action switch
        {
            < 3 => Earlier(draw),
            3 => Earlier(draw) with { Payload = payload() },
            _ => new(payload()) { Key = new($"key {_sent.Count}") { Lifetime = Lifetime(draw, server) } },
        };
        if (action > 3)
        {
            _sent.Add(request);
        }

        Attempt(new(request, new(world.Clients.Now, _retryFor), new(world, draw.At(LinkPart)), []), server);
    }

    // Recent commands are more likely, but any may be chosen.
    private ProposeRequest Earlier(Draw draw) =>
        _sent[^(1 + draw.Below(ClientKey.Age, Math.Min(_sent.Count, 1 << draw.Below(ClientKey.AgeScale, 12))))];

    private Duration Lifetime(Draw draw, int server) => Duration.Seconds(Math.Min(
        world.At(server).Options.StateLimits.KeyLifetimeSecondsMin << draw.Below(ClientKey.Lifetime, 8),
        IdempotencyKey.LifetimeSecondsMax));

    // Checkers tell requests apart by their identity, so each attempt has a copy.
    private void Attempt(Call call, int server) => call.Link.Send(server, call.Request with { }, reply =>
    {
        call.Replies.Add(reply);
        if (call.Retries.HandleReply(reply) is { } final)
        {
            world.Listeners.KeyedCallEnded?.Invoke(call.Replies, final);
            return;
        }

        world.Clients.After(call.Retries.Backoff, () =>
        {
            // After the faults, the checks need a cluster without client traffic.
            if (world.Clients.IsWorkloadRunning && call.Retries.MayRetry(world.Clients.Now))
            {
                Attempt(call, (server + 1) % world.ServerCount);
            }
            else
            {
                world.Listeners.KeyedCallEnded?.Invoke(call.Replies, call.Retries.OutcomeUnknown);
            }
        });
    });

    private sealed record Call(ProposeRequest Request, KeyedCall Retries, SessionLink Link, List<ServerReply> Replies);

    // Draw keys for one call.
    private static class ClientKey
    {
        public const ushort Act = 1;
        public const ushort Age = 2;
        public const ushort AgeScale = 3;
        public const ushort Lifetime = 4;
    }
}
