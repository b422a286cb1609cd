using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Recording;

namespace RaftSim.Simulation;

// Starts, stops, pauses and crashes the processes of servers.
public sealed partial class SimWorld
{
    private ServerOptions Configure(int number, ListedPeer[] peers) => Options.Configure(number, new ServerOptions
    {
        Name = $"s{number}",
        Address = FirstAddressOf(number),
        Peers = peers,
        WallClockOrigin = new WallTime(WallClockStart),
        SegmentBytes = 64 << 10,

        // The same in every release: it is part of the messages, so another one would change the run of every seed.
        Version = "0.1.0",

        // Longer than the default of servers. Another value would change the run of every seed.
        RpcHoldTimeout = Duration.Seconds(5),
    });

    private SimServer NewServer(int number, ServerOptions options)
    {
        Prng draws = Draw.Of(Seed, Concern.Disk).At(number).Stream();
        SimDisk disk = new(draws, Options.Disk, (wake, delay) => ScheduleDisk(At(number), wake, delay))
        {
            Noted = fault => NoteDisk(At(number), fault),
        };
        return new SimServer(number, options, disk)
        {
            WallSkew = SkewOf(number),
            Code = { IsNewInstalled = Options.OldRelease?.Upgraded.Contains(number) == true },
        };
    }

    private void Start(SimServer server)
    {
        server.Incarnation++;
        Draw clock = Draw.Of(Seed, Concern.Clock).At(server.Number).At(server.Incarnation);
        int drift = DriftOf(server, clock);
        if (drift != 0)
        {
            _faults.Fired(FaultKind.Drift);
        }

        server.Clock = new SimClock(Timeline.Now, (long)clock.Below(ClockKey.Origin, ClockOriginMax), drift);
        IStateMachine machine = StartMachine(server);
        GiveFolder(server, machine);
        _linearizability.IsTally = machine is TallyMachine or DiskTallyMachine;
        Answers ??= _linearizability.IsTally ? null : new SameAnswers(this);
        server.Apply = new SimApplyStage(
            this,
            server,
            new SessionMachine(machine),
            Draw.Of(Seed, Concern.Apply).At(server.Number).At(server.Incarnation));
        Callers.Hosts[server.Number] = new SimHost(this, server);
        server.Log = new ReplicaLog(_prefixes);
        server.IsObserved = false;
        Record?.Became(server.Number, LaneState.Starting);
        server.Steps = 0;
        server.BusyUntil = Timeline.Now;
        server.DisturbedAt = Timeline.Now;
        server.DeadlineAt = long.MaxValue;
        MonoTime now = server.TimeAt(Timeline.Now);
        ServerOptions options = server.Options with
        {
            // The wall clock is wrong only by its skew, whatever the monotonic clock shows.
            WallClockOrigin = server.Options.WallClockOrigin + server.WallSkew
                + new Duration(Timeline.Now - now.Nanos),
            Raft = server.Options.Raft with { Codec = _configurations },
            SkipCommands = server.SkipCommands ?? server.Options.SkipCommands,
        };
        server.SkipCommands = null;
        _announcements?.Started(server.Number, options);
        server.WallClockOrigin = options.WallClockOrigin;
        ITransport transport = Options.TransportOf(server.Number, Network.Transport(server.Number));
        Guard(server, () => server.Node = new ServerNode(
            options with
            {
                Raft = options.Raft with { UnloadedEntryAt = index => server.Log.EntryAt(index) },
                LogMemoryBytes = options.LogMemoryBytes,
            },
            ReleaseOf(server)?.Filter(transport) ?? transport,
            server.Disk,
            server.Apply,
            new Listener(this, server),
            Draw.Of(Seed, Concern.Server).At(server.Number).At(server.Incarnation).Stream(),
            now));
        if (!IsCopy(server.Number))
        {
            _injector?.Started(server.Number);
        }

        Step(server, []);
    }

    /// <summary>
    /// Stops a server like a power failure: its memory is lost, and so may be what its disk had not synced.
    /// </summary>
    /// <param name="server">The number of the server. Does nothing if it is down.</param>
    /// <param name="loss">What happens to unsynced data. Default: the seed decides.</param>
    public void Crash(int server, SimDiskCrash loss = SimDiskCrash.Any) => Watched(() =>
    {
        SimServer crashed = ServerOf(server);
        crashed.RestartAt = long.MaxValue;
        if (crashed.IsUp)
        {
            Stop(crashed, loss == SimDiskCrash.Any ? "crashes" : $"crashes; unsynced data: {loss}");
            Draw draw = Draw.Of(Seed, Concern.Disk).At(crashed.Number).At(crashed.Incarnation);
            crashed.Disk.Crash(draw.At(DiskKey.Crash).Stream(), loss);
            _faults.Fired(FaultKind.Crash);
            if (crashed.Doom == PendingDiskLoss.Lost)
            {
                ReplaceDisk(crashed);
            }
        }
    });

    /// <summary>
    /// Starts a server that is down, with the data on its disk. Does nothing if the server is up, has not come yet or
    /// is gone for good.
    /// </summary>
    public void Restart(int server) => Watched(() =>
    {
        SimServer started = ServerOf(server);
        if (!started.IsUp && IsHere(server))
        {
            Say(started, "starts");
            Start(started);
        }
    });

    /// <summary>
    /// Stops a server if it is up, and empties its disk. Raft survives this only for a minority of the servers.
    /// </summary>
    public void Wipe(int server)
    {
        Rule.RequireServer(server, _servers.Length, nameof(server));
        bool isEmpty = !IsUp(server) && _servers[server].Disk.Files.Count == 0;
        Crash(server);
        ReplaceDisk(_servers[server]);
        if (!isEmpty)
        {
            _faults.Fired(FaultKind.Wipe);
        }
    }

    /// <summary>Pauses a server for a while; inputs have to wait. Does nothing if the server is down.</summary>
    public void Pause(int server, Duration span) => Pause(server, span, null);

    /// <summary>Pauses a server; <paramref name="onEffect"/> is called when an input first has to wait.</summary>
    internal void Pause(int server, Duration span, Action? onEffect)
    {
        Rule.RequireNotNegative(span, nameof(span));
        SimServer paused = ServerOf(server);
        if (paused.IsUp)
        {
            paused.Pause(Timeline.Now, checked(Timeline.Now + span.Nanos), Once(FaultKind.Pause) + onEffect);
            Record?.Paused(server, paused.PausedUntil);
            Say(paused, $"pauses for {span.Rounded()}");
        }
    }

    /// <summary>Kills a server's process. Nothing that was written is lost. Does nothing if the server is down.</summary>
    public void Kill(int server) => Watched(() =>
    {
        SimServer killed = ServerOf(server);
        if (!killed.IsUp)
        {
            return;
        }

        if (killed.Doom == PendingDiskLoss.Lost)
        {
            // After a kill, the data of a sync that lied would still be there, but only until the machine stops. So the
            // server crashes instead.
            Crash(server);
            return;
        }

        Stop(killed, "is killed");
        killed.Disk.Kill(Draw.Of(Seed, Concern.Disk).At(server).At(killed.Incarnation).At(DiskKey.Kill).Stream());
        _faults.Fired(FaultKind.Kill);
    });

    /// <summary>
    /// Asks a server to shut down in an orderly way, as SIGTERM does. If it leads, it transfers leadership first. It is
    /// down within an election timeout. Does nothing if the server is down.
    /// </summary>
    public void Shutdown(int server) => Shutdown(server, null);

    /// <summary>
    /// Asks a server to shut down, and calls <paramref name="stopped"/> when it has done so, unless something else
    /// stops it first.
    /// </summary>
    internal void Shutdown(int server, Action? stopped) => Watched(() =>
    {
        SimServer asked = ServerOf(server);
        if (asked.IsUp)
        {
            asked.IsStopping = true;
            asked.ReturnsAfterStop = false;
            asked.Stopped += stopped;
            Say(asked, "is asked to stop");
            Callers.Hosts[asked.Number].Post(ServerInput.StopRequested());
        }
    });

    /// <summary>Runs an action when the current process of a server has shut down in an orderly way.</summary>
    internal void WhenStopped(int server, Action stopped) => At(server).Stopped += stopped;

    private void EndProcess(SimServer server)
    {
        Action? stopped = server.Stopped;
        bool returns = server.ReturnsAfterStop;
        if (server.Doom == PendingDiskLoss.Lost)
        {
            Crash(server.Number);
        }
        else
        {
            Stop(server, "stops");
            server.Disk.Kill(Draw.Of(Seed, Concern.Disk).At(server.Number).At(server.Incarnation).At(DiskKey.Kill).Stream());
        }

        stopped?.Invoke();
        if (returns)
        {
            Restart(server.Number);
        }
    }

    private void Stop(SimServer server, string how)
    {
        Say(server, how);
        Record?.Became(server.Number, LaneState.Down);
        EndStateMachine(server);
        server.Node = null;
        server.Apply = null;
        server.ClearInbox();
        server.IsResumeScheduled = false;
        server.IsObserved = false;
        server.HasDiskFailed = false;
        server.CrashAtIo = 0;
        server.CrashBeforeSync = null;
        server.IsStopping = false;
        server.ReturnsAfterStop = false;
        server.Stopped = null;
        server.PausedUntil = 0;
        server.DisturbedAt = Timeline.Now;
        foreach (SimRequest request in server.Open)
        {
            request.IsLost = true;
        }

        server.Open.Clear();
        Callers.Hosts[server.Number].Close();
        ScheduleRefusals(server);
        foreach (IChecker checker in ListenersTo(server).All)
        {
            checker.Stopped(server.Number);
        }
    }

    // Handles a server that reports that it cannot go on. If its disk has failed, that is right, and it restarts as
    // after a crash.
    private void Fall(SimServer server, string reason)
    {
        if (TryStopOutdated(server, reason) || TryFollowError(server, reason))
        {
            return;
        }

        // It is also right on a full disk, where a server cannot begin anything.
        bool mayFail = server.Disk.IsFull || server.HasDiskFailed || server.Doom != PendingDiskLoss.None || server.MustFail;
        if (Options.Disk is { FailuresPerMillion: 0, SyncFailuresPerMillion: 0 } && !mayFail)
        {
            throw new ViolationException("no-fatal", $"server {server.Number} stopped with an error: {reason}");
        }

        bool isRefused = server.Doom == PendingDiskLoss.Rotten && !server.IsObserved;
        Crash(server.Number);
        if (isRefused)
        {
            ReplaceDisk(server);
        }

        RestartLater(server);
    }

    // Restarts a server later. In a run the rules of the faults apply; in a script, the downtime of the chosen point,
    // if it has one.
    private void RestartLater(SimServer server)
    {
        _injector?.RestartLater(server.Number);
        if (_injector is null && server.Downtime > Duration.Zero)
        {
            server.RestartAt = checked(Timeline.Now + server.Downtime.Nanos);
            Timeline.Schedule(server.RestartAt, SimEventKind.Restart, server.Number, server.Incarnation);
        }
    }

    // Records the end of a disturbance for all servers, because any of them may have seemed dead until now.
    private void NoteDisturbed()
    {
        foreach (SimServer server in _servers)
        {
            Disturb(server);
        }
    }

    private void Disturb(SimServer server) => server.DisturbedAt = Math.Max(server.DisturbedAt, Timeline.Now);
}
