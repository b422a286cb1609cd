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

    private static readonly Duration _gap = Duration.Milliseconds(200);
    private static readonly Duration _patience = Duration.Seconds(30);
    private static readonly Duration _near = Duration.Milliseconds(3);

    private readonly SimWorld _world;
    private readonly Func<ulong, byte[]> _command;
    private readonly LeaderJobs _checker;
    private readonly Run?[] _runs;
    private bool _isQuiet;

    public SimJobs(SimWorld world, Func<ulong, byte[]> command, LeaderJobs checker)
    {
        (_world, _command, _checker) = (world, command, checker);
        _runs = new Run?[world.ServerCount];
        ScheduleNext();
    }

    /// <summary>Stops the jobs from sending commands, so that the servers can converge. The jobs keep running.</summary>
    public void Quiet() => _isQuiet = true;

    /// <summary>Returns the fencing token with which a server runs the job; <see langword="null"/> if it does not.</summary>
    public ulong? FencingNumberOf(int server) => RunOf(server) is { IsInterested: true } run ? run.FencingNumber : null;

    /// <summary>Runs the next step of every job.</summary>
    public void Next()
    {
        ScheduleNext();
        for (int server = 0; server < _runs.Length; server++)
        {
            if (RunOf(server) is { IsInterested: true } run)
            {
                Act(server, run);
            }
            else if (_world.IsUp(server))
            {
                Run next = _runs[server] = new Run(_world.At(server).Incarnation);
                _world.Calls.WantTenure(server, next);
            }
        }
    }

    /// <summary>Reports the state of a server's job to the checker, after a step of that server.</summary>
    public void Stepped(SimServer server)
    {
        if (!_world.IsCopy(server.Number) && FencingNumberOf(server.Number) is { } number)
        {
            _checker.Runs(new JobSight(server.Number, number, server.Status)
            {
                Entry = _world.Checkers.Order.InLog(new LogIndex(number)),
                Applied = server.Apply!.LastApplied,
                IsStopping = server.IsStopping,
                Left = _runs[server.Number]!.Until - server.TimeAt(_world.Timeline.Now),
                ElectionTimeout = server.Options.ElectionTimeout,
            }, _world.Now);
        }
    }

    /// <summary>
    /// After the faults, runs the world until the leader runs the job. Its leadership session must then be extended.
    /// </summary>
    public void RequireRun()
    {
        if (!_world.RunUntil(() => _world.Leader is int leader && FencingNumberOf(leader) is not null, _patience))
        {
            _world.Fail(_checker.Name, $"no leader runs its job after {_patience} without faults");
        }

        // On a slow network, a leadership confirmation may arrive too late without any fault.
        SimServer server = _world.At(_world.Leader!.Value);
        (Run run, Term term) = (_runs[server.Number]!, server.Status.Term);
        if (_world.Options.Network.DelayMean <= _near
            && _world.RunUntil(() => !run.IsInterested, server.Options.ElectionTimeout * 2)
            && server.Status.Term == term && server.TimeAt(_world.Timeline.Now) >= run.Until)
        {
            _world.Fail(_checker.Name, $"the leadership session of server {server.Number} has expired without any fault");
        }
    }

    private Run? RunOf(int server) =>
        _runs[server] is { } run && _world.IsUp(server) && run.Incarnation == _world.At(server).Incarnation ? run : null;

    private void Act(int server, Run run)
    {
        if (run.FencingNumber is not { } number || _isQuiet)
        {
            return;
        }

        run.IsInterested = ++run.Commands < CommandsPerRun;
        if (CommandFor(number) is { Length: > 0 } command)
        {
            _world.Propose(server, command);
        }
    }

    private byte[] CommandFor(ulong fencingNumber)
    {
        try
        {
            return _command(fencingNumber);
        }
        catch (Exception exception) when (exception is not ViolationException)
        {
            throw new ViolationException("workload", $"the leader's job failed to create a command: {exception}");
        }
    }

    private void ScheduleNext() => _world.Timeline.Schedule(_world.Timeline.Now + _gap.Nanos, SimEventKind.Job, 0, 0);

    private sealed class Run(int incarnation) : ITenureHolder
    {
        public int Incarnation { get; } = incarnation;

        public bool IsInterested { get; set; } = true;

        public ulong? FencingNumber { get; private set; }

        public MonoTime Until { get; private set; }

        public int Commands { get; set; }

        public void Begin(ulong fencingNumber, MonoTime until) => (FencingNumber, Until) = (fencingNumber, until);

        public void Extend(MonoTime until) => Until = until;

        public void End() => IsInterested = false;
    }
}
