using RaftSim.Client;
using RaftSim.Integration.Tests.Cli;

namespace RaftSim.Integration.Tests.Client;

/// <summary>Tests synchronous calls on the thread pool, in a process of their own: the test host has a fixed minimum.</summary>
[TestGroup(TestGroup.Bursty)]
[Slow]
public sealed class BlockedPoolTests
{
    /// <summary>The argument that makes this assembly run <see cref="BlockAsync"/>.</summary>
    internal const string Argument = "block-pool";

    private const int Callers = 150;

    [Fact]
    public async Task A_blocked_thread_of_the_pool_is_replaced_at_once()
    {
        await using ChildServer program = ChildServer.Start(
            "RaftSim.Integration.Tests.dll", Path.GetTempPath(),
            new Dictionary<string, string> { ["DOTNET_ThreadPool_ForceMinWorkerThreads"] = "0" }, Argument);

        Assert.Equal($"added {Callers}, then 0", await program.Out.WaitForAsync("added"));
    }

    /// <summary>Prints by how much the pool's minimum is raised while the calls block, and afterwards.</summary>
    internal static async Task BlockAsync()
    {
        TaskCompletionSource end = new();
        int before = MinThreads();
        Task[] calls = [.. Enumerable.Range(0, Callers).Select(_ => Task.Run(() => BlockingCall.Wait(end.Task)))];
        int during = await Wait.UntilAsync(() => Task.Run(MinThreads), threads => threads >= before + Callers);
        end.SetResult();
        await Task.WhenAll(calls);
        Console.WriteLine($"added {during - before}, then {MinThreads() - before}");

        static int MinThreads()
        {
            ThreadPool.GetMinThreads(out int workers, out _);
            return workers;
        }
    }
}
