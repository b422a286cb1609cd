namespace RaftSim.Simulation.Faults;

// Faults of servers: they stop and start again, or they run slowly.
internal static class ProcessFaults
{
    public static FaultCatalogue.Entry[] All =>
    [
        new(FaultKind.Crash, 8, strike => strike.CrashAndRestart(strike.LeaderOrServer, strike.Span)),
        new(FaultKind.Kill, 10, Kill),
        new(FaultKind.CrashAtIo, 8, CrashAtIo),
        new(FaultKind.PowerLoss, 40, PowerLoss),
        new(FaultKind.QuorumLoss, 25, QuorumLoss),
        new(FaultKind.RestartLoop, 25, RestartLoop),
        new(FaultKind.LongOutage, 25, LongOutage),
        new(FaultKind.RollingRestart, 30, RollingRestart),
        new(FaultKind.Pause, 8, Pause),
        new(FaultKind.Freeze, 20, Freeze),
        new(FaultKind.Ambush, 12, strike => strike.Set(new Ambush(strike)), PerMille: 400),
        new(FaultKind.SlowServer, 15, SlowServer),
        new(FaultKind.SlowApply, 15, SlowApply),
    ];

    // Restarts one server after the other, each after the previous one has been back for a while.
    internal static void OneByOne(FaultStrike strike, Action<int> restart)
    {
        Duration step = strike.Draw.Between(OneByOneKey.Step, Duration.Milliseconds(200), Duration.Seconds(4));
        int[] servers = strike.Shuffled();
        for (int i = 0; i < servers.Length; i++)
        {
            int server = servers[i];
            strike.Later(step * i, () => restart(server));
        }
    }

    private static void Kill(FaultStrike strike)
    {
        int server = strike.LeaderOrServer;
        if (strike.World.IsUp(server))
        {
            strike.KillAndRestart(server, strike.Span);
        }
    }

    private static void CrashAtIo(FaultStrike strike)
    {
        int server = strike.LeaderOrServer;
        if (strike.World.IsUp(server))
        {
            strike.World.Disks.CrashAtIo(server, 1 + strike.Draw.Below(DegreeKey.Degree, 64));
        }
    }

    private static void PowerLoss(FaultStrike strike)
    {
        for (int i = 0; i < strike.World.ServerCount; i++)
        {
            Crash(strike, i, strike.Draw.At(i).Around(StrikePartKey.Down, Duration.Seconds(1)));
        }
    }

    // Crashes a server. This counts as an injection only if the server was up.
    private static void Crash(FaultStrike strike, int server, Duration down)
    {
        if (strike.CrashAndRestart(server, down))
        {
            strike.OnEffect();
        }
    }

    private static void QuorumLoss(FaultStrike strike)
    {
        int[] servers = strike.Shuffled();
        foreach (int server in servers[..((servers.Length + 1) / 2)])
        {
            Crash(strike, server, strike.Draw.At(server).Around(StrikePartKey.Down, Duration.Seconds(2)));
        }
    }

    private static void RestartLoop(FaultStrike strike)
    {
        int server = strike.Server;
        Duration at = Duration.Zero;
        for (int i = 0; i < 2 + strike.Draw.Below(DegreeKey.Degree, 5); i++)
        {
            at += strike.Draw.At(i).Around(StrikePartKey.Down, Duration.Milliseconds(300));
            Duration down = strike.Draw.At(i).Around(StrikePartKey.LoopDown, Duration.Milliseconds(20));
            strike.Later(at, () => Crash(strike, server, down));
        }
    }

    private static void LongOutage(FaultStrike strike)
    {
        int server = strike.LeaderOrServer;
        if (strike.World.IsUp(server))
        {
            strike.CrashAndRestart(server, Duration.Seconds(10) + strike.Draw.Around(DegreeKey.Degree, Duration.Seconds(10)));
            strike.Fired();
        }
    }

    private static void RollingRestart(FaultStrike strike) =>
        OneByOne(strike, server =>
        {
            if (strike.StopAndRestart(server, Duration.Milliseconds(100)))
            {
                strike.OnEffect();
            }
        });

    private static void Pause(FaultStrike strike)
    {
        int server = strike.LeaderOrServer;
        strike.World.Pause(server, strike.Draw.Around(StrikeKey.Span, Duration.Seconds(1)));
    }

    // Pauses all servers. Their deadlines pass meanwhile, and they act on that at almost the same moment.
    private static void Freeze(FaultStrike strike)
    {
        Duration span = strike.Draw.Around(StrikeKey.Span, Duration.Seconds(2));
        for (int i = 0; i < strike.World.ServerCount; i++)
        {
            Duration more = strike.Draw.At(i).Around(StrikePartKey.Down, Duration.Microseconds(200));
            strike.World.Processes.Pause(i, span + more, strike.OnEffect);
        }
    }

    private static void SlowServer(FaultStrike strike)
    {
        SimServer server = strike.World.Servers[strike.LeaderOrServer];
        server.SlowStepEffect.Set(strike.OnEffect);
        server.StepMean = Duration.Milliseconds(1L << strike.Draw.Below(DegreeKey.Degree, 7));
        strike.World.Say($"s{server.Number} takes {server.StepMean.Rounded()} per step");
        strike.Impairs([server.Number], () =>
        {
            server.StepMean = Duration.Zero;
            server.SlowStepEffect.Set(null);
            strike.World.Say($"s{server.Number} runs at normal speed again");
        });
    }

    private static void SlowApply(FaultStrike strike)
    {
        SimServer server = strike.World.Servers[strike.LeaderOrServer];
        server.SlowApplyEffect.Set(strike.OnEffect);
        server.ApplyMean = Duration.Milliseconds(1L << strike.Draw.Below(DegreeKey.Degree, 10));
        strike.World.Say($"s{server.Number} takes {server.ApplyMean.Rounded()} to apply a batch");
        strike.Impairs([server.Number], () =>
        {
            server.ApplyMean = Duration.Zero;
            server.SlowApplyEffect.Set(null);
            strike.World.Say($"s{server.Number} applies batches at normal speed again");
        });
    }

    /// <summary>Draw keys for a fault that restarts one server after the other.</summary>
    internal abstract class OneByOneKey : StrikeKey
    {
        public const ushort Step = 6;
    }
}
