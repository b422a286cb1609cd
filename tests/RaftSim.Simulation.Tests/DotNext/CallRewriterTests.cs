using System.Diagnostics;
using RaftSim.Simulation.DotNext;

namespace RaftSim.Simulation.Tests.DotNext;

/// <summary>Rewritten code gets the clock of its process, or fails the world with the name of its call.</summary>
public sealed class CallRewriterTests
{
    private static readonly Type _rewritten = new RewritingContext(typeof(Calls).Assembly).CopyOf(typeof(Calls));

    [Theory]
    [InlineData(nameof(Calls.CreateTimer), "System.Threading.Timer::.ctor(TimerCallback)")]
    [InlineData(nameof(Calls.CreateThread), "System.Threading.Thread::.ctor(ThreadStart)")]
    [InlineData(nameof(Calls.ReadStopwatch), "System.Diagnostics.Stopwatch::GetTimestamp()")]
    [InlineData(nameof(Calls.CatchFailure), "System.Environment::get_TickCount64()")]
    public void A_call_that_would_leave_the_simulation_fails_the_world(string method, string call)
    {
        Violation violation = DotNextWorld.ViolationOf(() => Call(method));

        Assert.Equal(SimProcess.StaysInSimulation, violation.Checker);
        Assert.Equal($"server 0 would leave the simulation, because it calls {call} in Calls.{method}", violation.Explanation);
    }

    [Fact]
    public void The_system_clock_is_that_of_the_process()
    {
        SimWorld world = DotNextWorld.WithLeader(servers: 1);
        SimProcess process = world.ProcessOf(0);
        using SimProcess.Scope scope = process.Enter();

        Assert.Equal(process.Time.GetUtcNow(), Call(nameof(Calls.ReadSystemClock)));
    }

    private static object? Call(string method) => _rewritten.GetMethod(method)!.Invoke(null, null);

    private static class Calls
    {
        public static Timer CreateTimer() => new(static _ => { });

        public static Thread CreateThread() => new(static () => { });

        public static long ReadStopwatch() => Stopwatch.GetTimestamp();

        public static DateTimeOffset ReadSystemClock() => TimeProvider.System.GetUtcNow();

        // DotNext catches all exceptions in many places.
        public static object CatchFailure()
        {
            try
            {
                return Environment.TickCount64;
            }
            catch (Exception exception)
            {
                return exception;
            }
        }
    }
}
