using FsCheck;
using FsCheck.Fluent;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Testing;
using static RaftSim.Integration.Tests.Faults.StepContext;

namespace RaftSim.Integration.Tests.Faults;

/// <summary>Steps with commands for which the state machine throws.</summary>
internal static class FailedCommandSteps
{
    /// <summary>The number that the state machine adds before it throws.</summary>
    public const long Failing = long.MinValue / 2;

    public static Gen<FaultStep> AnyFail =>
        from server in Gen.Choose(0, 2)
        from crashing in Gen.SubListOf([FaultStep.Leader, 0, 1])
        from milliseconds in Gen.Elements(0, 5, 20, 100)
        select Fail(server, milliseconds, [.. crashing]);

    /// <summary>
    /// Two commands throw, and some servers crash meanwhile. The cluster needs all members to go on, so the step heals it, and
    /// skips a command as an operator does if a server asks for that.
    /// </summary>
    public static FaultStep Fail(int server, int milliseconds, int[] crashing) =>
        Step($"Fail({server}, {milliseconds}, [{string.Join(", ", crashing)}])", async context =>
        {
            context.Cluster.Heal();
            await Task.WhenAll(context.All.Select(context.Run.StartAsync));
            ProposeRequest command = SumMachine.Add(Failing);
            Task<ServerReply?[]> replies = Task.WhenAll(context.SendAsync(server, command), context.SendAsync(server, command));
            await WaitAtMostAsync(replies, milliseconds);
            int[] crashed = [.. crashing.Select(context.Run.Resolve).Distinct()];
            await Task.WhenAll(crashed.Select(context.Run.CrashAsync));
            await Task.WhenAll(crashed.Select(context.Run.StartAsync));
            await context.Run.RequireAsync("the cluster did not get past a failed command", async () =>
            {
                await FollowErrorsAsync(context);
                return replies.IsCompleted && await context.Run.RequestAsync(server, SumMachine.Add(1)) is CommandReply;
            });
            Assert.DoesNotContain(await replies, static reply => reply is CommandReply);
        });

    private static async Task FollowErrorsAsync(StepContext context)
    {
        foreach (int number in context.All)
        {
            LocalServer server = context.Cluster.Nodes.Servers[number];
            if (!server.IsRunning && server.Failure?.Message.Split("SkipCommands=") is [_, string setting])
            {
                server.SkipCommands = $"{server.SkipCommands},{setting}";
                await context.Cluster.StartAsync(number);
            }
        }
    }
}
