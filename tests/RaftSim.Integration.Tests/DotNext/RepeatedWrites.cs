using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Writes without a session, which an election may fail. They are repeated, so they apply at least once.</summary>
internal static class RepeatedWrites
{
    public static Task<CommandReply> CommitAsync(this LocalServer through, ProposeRequest command) =>
        TestBed.ReplyAsync<CommandReply>(through, command);

    /// <summary>Adds to a <see cref="SumMachine"/>, and returns its sum.</summary>
    public static async Task<long> AddAtLeastOnceAsync(this LocalServer through, long number) =>
        SumMachine.SumOf(await through.CommitAsync(SumMachine.Add(number)));

    /// <summary>Returns the sum of a <see cref="SumMachine"/>, from a write that does not change it.</summary>
    public static Task<long> CommittedSumAsync(this LocalServer through) => through.AddAtLeastOnceAsync(0);
}
