using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

/// <summary>
/// Runs <see cref="SimOptions.LeaderJob"/> on every server. A job keeps running until its server ends the leadership session, so
/// a job on a paused server still acts while another server is the leader.
/// </summary>
internal sealed class SimJobs
{
    // A run aborts after this many commands, like a job that throws, so that a term has several leadership sessions.
    private const int CommandsPerRun = 40;

    private static readonly Duration _interval = Duration.Milliseconds(200);
    private static readonly Duration _timeout = Duration.Seconds(30);
    private static readonly Duration _lowLatencyMax = Duration.Milliseconds(3);

    private readonly SimWorld _world;
    private readonly Func<ulong, byte[]> _command;
    private readonly LeaderJobs _checker;
    private readonly JobRun?[] _runs;
    private bool _areCommandsStopped;

    public SimJobs(SimWorld world, Func<ulong, byte[]> command, LeaderJobs checker)
    {
        _world = world;
        _command = command;
        _checker = checker;
        _runs = new JobRun?[world.ServerCount];
        ScheduleNext();
    }

    /// <summary>Sends a job's command through its server, if not the world itself.</summary>
    public Action<int, byte[]>? Send { get; set; }

    /// <summary>Stops the jobs from sending commands, so that the servers can converge. The jobs keep running.</summary>
    public void StopCommands() => _areCommandsStopped = true;

    /// <summary>Returns the fencing token with which a server runs the job; <see langword="null"/> if it does not.</summary>
    public ulong? FencingTokenOf(int server) => RunOf(server) is { IsActive: true } run ? run.FencingToken : null;

    /// <summary>Ends a server's run, as if its job had thrown. The next one gets a new leadership session.</summary>
    public void EndRun(int server) => RunOf(server)?.End();

    /// <summary>Runs the next step of every job.</summary>
    public void Next()
    {
        ScheduleNext();
        for (int server = 0; server < _runs.Length; server++)
        {
            if (RunOf(server) is { IsActive: true } run)
            {
                Act(server, run);
            }
            else if (_world.IsUp(server))
            {
                JobRun next = new(_world.At(server).Incarnation);
                _runs[server] = next;
                _world.Calls.RequestLeadershipSession(server, next);
            }
        }
    }

    /// <summary>Reports the state of a server's job to the checker, after a step of that server.</summary>
    public void Stepped(SimServer server)
    {
        if (!_world.IsClone(server.Number) && FencingTokenOf(server.Number) is { } token)
        {
            _checker.CheckRunning(new JobObservation(server.Number, token, server.Status)
            {
                Entry = _world.Checkers.Order.ToLogIndex(new LogIndex(token)),
                Applied = server.Apply!.LastApplied,
                IsStopping = server.IsStopping,
                Remaining = _runs[server.Number]!.ExpiresAt - server.TimeAt(_world.Timeline.Now),
                ElectionTimeout = server.Options.ElectionTimeout,
            }, _world.Now);
        }
    }

    /// <summary>
    /// After the faults, runs the world until the leader runs the job. Its leadership session must then be extended.
    /// </summary>
    public void RequireRunning()
    {
        if (!_world.RunUntil(() => _world.Leader is int leader && FencingTokenOf(leader) is not null, _timeout))
        {
            _world.Fail(_checker.Name, $"no leader runs its job after {_timeout} without faults");
        }

        // On a slow network, a leadership confirmation may arrive too late without any fault.
        SimServer server = _world.At(_world.Leader!.Value);
        JobRun run = _runs[server.Number]!;
        Term term = server.Status.Term;
        bool isFastNetwork = _world.Options.Network.DelayMean <= _lowLatencyMax;
        bool hasEnded = isFastNetwork && _world.RunUntil(() => !run.IsActive, server.Options.ElectionTimeout * 2);
        if (hasEnded && server.Status.Term == term && server.TimeAt(_world.Timeline.Now) >= run.ExpiresAt)
        {
            _world.Fail(_checker.Name, $"the leadership session of server {server.Number} has expired without any fault");
        }
    }

    private JobRun? RunOf(int server) =>
        _runs[server] is { } run && _world.IsUp(server) && run.Incarnation == _world.At(server).Incarnation ? run : null;

    private void Act(int server, JobRun run)
    {
        if (run.FencingToken is not { } token || _areCommandsStopped)
        {
            return;
        }

        run.Commands++;
        run.IsActive = run.Commands < CommandsPerRun;
        if (CommandFor(token) is { Length: > 0 } command)
        {
            Action<int, byte[]> send = Send ?? ((through, payload) => _world.Propose(through, payload));
            send(server, command);
        }
    }

    private byte[] CommandFor(ulong fencingToken)
    {
        try
        {
            return _command(fencingToken);
        }
        catch (Exception exception) when (exception is not (ViolationException or OutOfMemoryException))
        {
            throw new ViolationException("workload", $"the leader's job failed to create a command: {exception}");
        }
    }

    private void ScheduleNext() => _world.Timeline.Schedule(_world.Timeline.Now + _interval.Nanos, SimEventKind.Job, 0, 0);

    private sealed class JobRun(int incarnation) : ILeadershipSessionHolder
    {
        public int Incarnation { get; } = incarnation;

        public bool IsActive { get; set; } = true;

        public ulong? FencingToken { get; private set; }

        public MonoTime ExpiresAt { get; private set; }

        public int Commands { get; set; }

        public void Begin(ulong fencingToken, MonoTime expiresAt)
        {
            FencingToken = fencingToken;
            ExpiresAt = expiresAt;
        }

        public void Extend(MonoTime expiresAt) => ExpiresAt = expiresAt;

        public void End() => IsActive = false;
    }
}
