namespace RaftSim.Simulation.Faults;

// Faults of servers: they stop and start again, or they run slowly.
internal static class ProcessFaults
{
    public static FaultCatalogue.Entry[] All =>
    [
        new(FaultKind.Crash, 8, fault => fault.CrashAndRestart(fault.LeaderOrServer, fault.Span)),
        new(FaultKind.Kill, 10, Kill),
        new(FaultKind.CrashAtIo, 8, CrashAtIo),
        new(FaultKind.PowerLoss, 40, PowerLoss),
        new(FaultKind.QuorumLoss, 25, QuorumLoss),
        new(FaultKind.RestartLoop, 25, RestartLoop),
        new(FaultKind.LongOutage, 25, LongOutage),
        new(FaultKind.RollingRestart, 30, RollingRestart),
        new(FaultKind.Pause, 8, Pause),
        new(FaultKind.Freeze, 20, Freeze),
        new(FaultKind.Ambush, 12, fault => fault.AddTrigger(new EventTriggeredFault(fault)), PerMille: 400),
        new(FaultKind.SlowServer, 15, SlowServer),
        new(FaultKind.SlowApply, 15, SlowApply),
    ];

    // Restarts one server after the other, each after the previous one has been back for a while.
    internal static void OneByOne(FaultContext fault, Action<int> restart)
    {
        Duration step = fault.Draw.Between(OneByOneKey.Step, Duration.Milliseconds(200), Duration.Seconds(4));
        int[] servers = fault.Shuffled();
        for (int i = 0; i < servers.Length; i++)
        {
            int server = servers[i];
            fault.Later(step * i, () => restart(server));
        }
    }

    private static void Kill(FaultContext fault)
    {
        int server = fault.LeaderOrServer;
        if (fault.World.IsUp(server))
        {
            fault.KillAndRestart(server, fault.Span);
        }
    }

    private static void CrashAtIo(FaultContext fault)
    {
        int server = fault.LeaderOrServer;
        if (fault.World.IsUp(server))
        {
            fault.World.Disks.CrashAtIo(server, 1 + fault.Draw.Below(SeverityKey.Severity, 64));
        }
    }

    private static void PowerLoss(FaultContext fault)
    {
        for (int i = 0; i < fault.World.ServerCount; i++)
        {
            Crash(fault, i, fault.Draw.At(i).Around(FaultPartKey.Down, Duration.Seconds(1)));
        }
    }

    // Crashes a server. This counts as an injection only if the server was up.
    private static void Crash(FaultContext fault, int server, Duration down)
    {
        if (fault.CrashAndRestart(server, down))
        {
            fault.OnEffect();
        }
    }

    private static void QuorumLoss(FaultContext fault)
    {
        int[] servers = fault.Shuffled();
        foreach (int server in servers[..((servers.Length + 1) / 2)])
        {
            Crash(fault, server, fault.Draw.At(server).Around(FaultPartKey.Down, Duration.Seconds(2)));
        }
    }

    private static void RestartLoop(FaultContext fault)
    {
        int server = fault.Server;
        Duration at = Duration.Zero;
        for (int i = 0; i < 2 + fault.Draw.Below(SeverityKey.Severity, 5); i++)
        {
            at += fault.Draw.At(i).Around(FaultPartKey.Down, Duration.Milliseconds(300));
            Duration down = fault.Draw.At(i).Around(FaultPartKey.LoopDown, Duration.Milliseconds(20));
            fault.Later(at, () => Crash(fault, server, down));
        }
    }

    private static void LongOutage(FaultContext fault)
    {
        int server = fault.LeaderOrServer;
        if (fault.World.IsUp(server))
        {
            fault.CrashAndRestart(server, Duration.Seconds(10) + fault.Draw.Around(SeverityKey.Severity, Duration.Seconds(10)));
            fault.CountEffect();
        }
    }

    private static void RollingRestart(FaultContext fault) =>
        OneByOne(fault, server =>
        {
            if (fault.StopAndRestart(server, Duration.Milliseconds(100)))
            {
                fault.OnEffect();
            }
        });

    private static void Pause(FaultContext fault)
    {
        int server = fault.LeaderOrServer;
        fault.World.Processes.Pause(server, fault.Draw.Around(InjectionKey.Span, Duration.Seconds(1)));
    }

    // Pauses all servers. Their deadlines pass meanwhile, and they act on that at almost the same moment.
    private static void Freeze(FaultContext fault)
    {
        Duration span = fault.Draw.Around(InjectionKey.Span, Duration.Seconds(2));
        for (int i = 0; i < fault.World.ServerCount; i++)
        {
            Duration jitter = fault.Draw.At(i).Around(FaultPartKey.Down, Duration.Microseconds(200));
            fault.World.Processes.Pause(i, span + jitter, fault.OnEffect);
        }
    }

    private static void SlowServer(FaultContext fault)
    {
        SimServer server = fault.World.Servers[fault.LeaderOrServer];
        server.SlowStepEffect.Set(fault.OnEffect);
        server.StepMean = Duration.Milliseconds(1L << fault.Draw.Below(SeverityKey.Severity, 7));
        fault.World.Log(server, $"takes {server.StepMean.Rounded()} per step");
        fault.Impair([server.Number], () =>
        {
            server.StepMean = Duration.Zero;
            server.SlowStepEffect.Set(null);
            fault.World.Log(server, "runs at normal speed again");
        });
    }

    private static void SlowApply(FaultContext fault)
    {
        SimServer server = fault.World.Servers[fault.LeaderOrServer];
        server.SlowApplyEffect.Set(fault.OnEffect);
        server.ApplyMean = Duration.Milliseconds(1L << fault.Draw.Below(SeverityKey.Severity, 10));
        fault.World.Log(server, $"takes {server.ApplyMean.Rounded()} to apply a batch");
        fault.Impair([server.Number], () =>
        {
            server.ApplyMean = Duration.Zero;
            server.SlowApplyEffect.Set(null);
            fault.World.Log(server, "applies batches at normal speed again");
        });
    }

    /// <summary>Draw keys for a fault that restarts one server after the other.</summary>
    internal abstract class OneByOneKey : InjectionKey
    {
        public const ushort Step = 6;
    }
}
