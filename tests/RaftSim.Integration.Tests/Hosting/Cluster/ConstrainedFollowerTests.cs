using System.Buffers;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests a cluster in which s3 has fewer resources than the leader.</summary>
public sealed class ConstrainedFollowerTests
{
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_restore_that_a_follower_cannot_hold_is_refused_by_name(string engine)
    {
        await using MemoryStream archive = new();
        await using (ServerHost source = await TestBed.StartSingleAsync(new BoundedMachine(100)))
        {
            await new RaftClient(source).ApplyAsync(new byte[100]).DefaultTimeout();
            await new RaftClient(source).SaveAsync(archive).DefaultTimeout();
        }

        await using LocalCluster cluster = await TestBed.StartAsync(
            stateMachine: static name => new BoundedMachine(name is "s3" ? 10 : 100), engine: engine);
        await cluster.StabilizeAsync();
        foreach (LocalServer through in cluster.Servers)
        {
            await TestBed.LeadAsync(cluster, cluster.Servers[0]);
            RaftRequestException refusal = await Assert.ThrowsAsync<RaftRequestException>(
                () => new RaftClient(through).RestoreAsync(archive).DefaultTimeout());
            Assert.Contains("s3 cannot restore the state: no room for 100 bytes", refusal.Message, StringComparison.Ordinal);
        }

        await RequireWriteAsync(cluster, bytes: 1);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_follower_with_small_limits_applies_the_largest_command(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(
            stateMachine: static _ => new BoundedMachine(int.MaxValue), configure: static options =>
            {
                if (options.Name is "s3")
                {
                    options.LogMemoryBytes = 4_096;
                    options.AppendBytesMax = 4_096;
                }
            },
            engine: engine);
        await TestBed.LeadAsync(cluster, cluster.Servers[0]);
        await RequireWriteAsync(cluster, Limits.CommandBytesMax);
    }

    private static async Task RequireWriteAsync(LocalCluster cluster, int bytes)
    {
        ClientSession session = await TestBed.OpenSessionAsync(cluster.Servers[0]);
        await session.ApplyAsync(new byte[bytes]).DefaultTimeout();
        await cluster.StabilizeAsync();
    }

    private sealed class BoundedMachine(int bytesMax) : SimpleStateMachine
    {
        private int _bytes;

        public override void Apply(in AppliedEntry entry, IBufferWriter<byte> result) => Load(entry.Payload);

        protected override void Save(IBufferWriter<byte> state) => state.Write(new byte[_bytes]);

        protected override void Load(ReadOnlyMemory<byte> state) => _bytes = state.Length <= bytesMax
            ? state.Length
            : throw new InvalidOperationException($"no room for {state.Length} bytes");
    }
}
