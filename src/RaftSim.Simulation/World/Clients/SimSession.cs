using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

/// <summary>
/// Runs one client session, as <c>ClientSession</c> does. The logic is in <see cref="SessionCalls"/>; this class replaces tasks
/// and timers with events.
/// </summary>
internal sealed class SimSession
{
    // The sub-stream of the session's draw for its connection.
    private const int LinkPart = 0;

    private readonly World _world;
    private readonly int _firstServer;
    private readonly int _window;
    private readonly bool _keepsAlive;
    private readonly SessionCalls _session;
    private readonly SessionLink _link;
    private readonly List<Call> _calls = [];

    public SimSession(World world, Draw draw, int firstServer)
    {
        _world = world;
        _firstServer = firstServer;
        Duration lifetime = Duration.Seconds(1 << draw.Below(SessionKey.Lifetime, 5));

        // A window of the real size would seldom be full.
        _window = 1 << draw.Below(SessionKey.Window, 4);
        int retryFor = RetryMilliseconds[draw.Below(SessionKey.RetryFor, RetryMilliseconds.Length)];
        _keepsAlive = draw.PerMille(SessionKey.KeepsAlive, 300);
        int servers = world.ServerCount;
        _session = new SessionCalls(() => servers, lifetime, Duration.Milliseconds(retryFor), _window);
        _link = new SessionLink(world, draw.At(LinkPart));
        Lifetime = lifetime;
    }

    /// <summary>How long the session may be idle.</summary>
    public Duration Lifetime { get; }

    /// <summary>Whether a server has opened the session.</summary>
    public bool IsOpen => _session.Id > LogIndex.Zero;

    /// <summary>Whether the session could not be opened, has expired, or was abandoned.</summary>
    public bool IsEnded { get; private set; }

    /// <summary>The number of calls without a reply.</summary>
    public int PendingCount => _calls.Count;

    /// <summary>Whether enough commands are queued behind the session's window.</summary>
    public bool IsBacklogFull => PendingCount > _window + 2;

    // Retry timeouts. The first two backoffs add up to exactly 60 ms.
    private static ReadOnlySpan<int> RetryMilliseconds => [0, 60, 2_000, 60_000, 60_000, 60_000];

    public MonoTime Now => _world.Clients.Now;

    /// <summary>Begins to open the session.</summary>
    public void Open() => Attempt(Begin(_session.Open(Now)));

    /// <summary>Begins to renew the session.</summary>
    public void Renew() => Attempt(Begin(_session.Renew(Now)));

    /// <summary>Proposes a command.</summary>
    public void Propose(byte[] payload)
    {
        Call call = Begin(_session.Propose(payload, Now));
        if (!call.State.IsWaiting)
        {
            Attempt(call);
        }
        else if (_session.QueueTimeout is { } timeout)
        {
            After(timeout, call, () => TimeOut(call));
        }
    }

    /// <summary>Cancels the pending call at a position below <see cref="PendingCount"/>.</summary>
    public void Abandon(int position) => End(_calls[position]);

    /// <summary>Cancels all calls, newest first, so that no queued call is admitted.</summary>
    public void AbandonAll()
    {
        IsEnded = true;
        while (_calls.Count > 0)
        {
            End(_calls[^1]);
        }
    }

    /// <summary>Cancels all calls, and closes the session.</summary>
    public void Close()
    {
        AbandonAll();
        Attempt(Begin(_session.Close(Now)));
    }

    private Call Begin(SessionCall state)
    {
        Call call = new(state);
        _calls.Add(call);
        return call;
    }

    private void Attempt(Call call)
    {
        MonoTime sentAt = Now;
        ServerRequest request = _session.Attempt(call.State, sentAt);
        if (request is ProposeRequest { Session.Number: var number })
        {
            call.Number ??= number;
            if (number != call.Number)
            {
                throw new ViolationException("exactly-once", $"a client session retries its command {call.Number} as {number}");
            }
        }

        call.Sent = _link.Send((_firstServer + call.State.Server) % _world.ServerCount, request, reply =>
        {
            if (!call.IsEnded)
            {
                HandleReply(call, reply, sentAt);
            }
        });
    }

    private void HandleReply(Call call, ServerReply reply, MonoTime sentAt)
    {
        ServerReply? final = _session.HandleReply(call.State, reply, Now);
        _world.Listeners.SessionReplied?.Invoke(this, reply, sentAt);
        if (final is null)
        {
            After(call.State.Backoff, call, () => Attempt(call));
        }
        else if (!IsOpen || final is ErrorReply { Kind: ServerErrorKind.SessionGone })
        {
            AbandonAll();
        }
        else
        {
            call.Renews |= final is SessionReply && _keepsAlive;
            End(call);
        }
    }

    private void TimeOut(Call call)
    {
        if (call.State.IsWaiting)
        {
            End(call);
        }
    }

    private void End(Call call)
    {
        call.IsEnded = true;
        _calls.Remove(call);
        if (call.Sent is { IsOver: false } sent)
        {
            _world.Clients.Hosts[sent.Server].StopWaiting(sent);
        }

        foreach (SessionCall admitted in _session.End(call.State))
        {
            Attempt(_calls.First(waiting => waiting.State == admitted));
        }

        if (call.Renews)
        {
            KeepAlive();
        }
    }

    private void KeepAlive()
    {
        if (IsEnded)
        {
            return;
        }

        if (_session.RenewAt > Now)
        {
            _world.Clients.After(_session.RenewAt - Now, KeepAlive);
            return;
        }

        Call call = Begin(_session.Renew(Now));
        call.Renews = true;
        Attempt(call);
    }

    // A session that is being closed has no client that could end it when the workload ends.
    private void After(Duration delay, Call call, Action action) => _world.Clients.After(delay, () =>
    {
        if (!call.IsEnded && _world.Clients.IsWorkloadRunning)
        {
            action();
        }
    });

    private sealed class Call(SessionCall state)
    {
        public SessionCall State { get; } = state;

        /// <summary>
        /// The command's sequence number in its first attempt. A retry with another one could be applied twice.
        /// </summary>
        public ulong? Number { get; set; }

        public SimRequest? Sent { get; set; }

        /// <summary>Whether the next renewal is scheduled when this call ends.</summary>
        public bool Renews { get; set; }

        public bool IsEnded { get; set; }
    }

    // Draw keys for one session.
    private static class SessionKey
    {
        public const ushort Lifetime = 1;
        public const ushort Window = 2;
        public const ushort RetryFor = 3;
        public const ushort KeepsAlive = 4;
    }
}
