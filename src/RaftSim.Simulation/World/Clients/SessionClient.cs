namespace RaftSim.Simulation;

/// <summary>
/// A client that uses one session after another. It proposes commands, cancels some of them, and occasionally renews or closes
/// its session, or lets it expire. All of this depends only on the draws.
/// </summary>
internal sealed class SessionClient(World world)
{
    // The sub-stream of a step's draw for a new session.
    private const int SessionPart = 0;

    private SimSession? _session;

    /// <summary>Performs one client step. A new session contacts <paramref name="server"/> first.</summary>
    public void Act(Draw draw, int server, Func<byte[]> payload)
    {
        if (_session is null or { IsEnded: true })
        {
            _session = new SimSession(world, draw.At(SessionPart), server);
            _session.Open();
            return;
        }

        if (!_session.IsOpen)
        {
            return;
        }

        int action = draw.Below(ClientKey.Act, 64);
        if (action == 0)
        {
            _session.Close();
            _session = null;
        }
        else if (_session.IsBacklogFull || (action < 5 && _session.PendingCount > 0))
        {
            _session.Abandon(draw.Below(ClientKey.Call, _session.PendingCount));
        }
        else if (action >= 61)
        {
            _session.Renew();
        }
        else
        {
            _session.Propose(payload());
        }
    }

    /// <summary>Abandons the session and all its calls, without closing it.</summary>
    public void Abandon() => _session?.AbandonAll();

    // Draw keys for one step.
    private static class ClientKey
    {
        public const ushort Act = 1;
        public const ushort Call = 2;
    }
}
