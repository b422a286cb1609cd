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

    private readonly World _world;
    private readonly Func<ulong, byte[]> _command;
    private readonly JobRun?[] _runs;
    private bool _areCommandsStopped;

    public SimJobs(World world, Func<ulong, byte[]> command)
    {
        _world = world;
        _command = command;
        _runs = new JobRun?[world.ServerCount];
        ScheduleNext();
    }

    /// <summary>Sends a job's command through its server, if not the world itself.</summary>
    public Action<int, byte[]>? Send { get; set; }

    /// <summary>Stops the jobs from sending commands, so that the servers can converge. The jobs keep running.</summary>
    public void StopCommands() => _areCommandsStopped = true;

    /// <summary>Returns the fencing token with which a server runs the job; <see langword="null"/> if it does not.</summary>
    public ulong? FencingTokenOf(int server) => RunOf(server) is { IsActive: true } run ? run.FencingToken : null;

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

    /// <summary>Publishes the state of a server's job, after a step of that server.</summary>
    public void Stepped(SimServer server)
    {
        if (!_world.IsClone(server.Number) && FencingTokenOf(server.Number) is { } token)
        {
            _world.Listeners.JobStepped?.Invoke(new JobObservation(server.Number, token, server.Status)
            {
                Entry = _world.Restores.ToLogIndex(new LogIndex(token)),
                Applied = server.Apply!.LastApplied,
                IsStopping = server.IsStopping,
                Remaining = _runs[server.Number]!.ExpiresAt - server.TimeAt(_world.Timeline.Now),
                ElectionTimeout = server.Options.ElectionTimeout,
            }, _world.Now);
        }
    }

    /// <summary>Returns the latest run of the job in the current process of a server.</summary>
    public JobRun? RunOf(int server) =>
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
            Action<int, byte[]> send = Send ?? ((through, payload) => _world.Calls.Propose(through, payload));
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

    /// <summary>One run of the job, from the request for a leadership session to its end.</summary>
    public sealed class JobRun(int incarnation) : ILeadershipSessionHolder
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
