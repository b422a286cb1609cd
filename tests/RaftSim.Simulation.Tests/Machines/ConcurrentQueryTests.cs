using System.Buffers;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Machines;

/// <summary>Tests queries that run beside commands.</summary>
public sealed class ConcurrentQueryTests
{
    private static readonly Workload _counting = Workload.Of(random => BitConverter.GetBytes(random.NextUInt64()), _ => [1]);

    [Fact]
    public void Queries_overlap_commands_and_stay_linearizable()
    {
        int overlaps = 0;
        foreach (ulong seed in FaultSeeds.Take(Repeats.Of(3, 150)))
        {
            SimWorld world = SimWorld.Swarm(seed, options => options with
            {
                StateMachine = () => new Counter(keepsState: true, () => overlaps++),
                Workload = _counting,
            });
            world.Run(Duration.Seconds(15)).RequireSuccess();
        }

        Assert.True(overlaps > 0);
    }

    [Fact]
    public void A_query_that_sees_later_commands_is_found()
    {
        SimWorld world = new(1, 3, new() { StateMachine = () => new Counter(keepsState: false), Workload = _counting });
        SimulationFailedException failure =
            Assert.Throws<SimulationFailedException>(() => world.Run(Duration.Seconds(15)).RequireSuccess());
        Assert.Contains("must not see later changes", failure.Message, StringComparison.Ordinal);
    }

    private sealed class Counter(bool keepsState, Action? overlapped = null) : SimpleStateMachine
    {
        private long _count;

        public override void Apply(in AppliedEntry entry, IBufferWriter<byte> result) => _count++;

        public override Action<IBufferWriter<byte>> BeginQuery(ReadOnlyMemory<byte> query)
        {
            long count = _count;
            return result =>
            {
                if (count != _count)
                {
                    overlapped?.Invoke();
                }

                result.Write(BitConverter.GetBytes(keepsState ? count : _count));
            };
        }

        protected override void Save(IBufferWriter<byte> state) => state.Write(BitConverter.GetBytes(_count));

        protected override void Load(ReadOnlyMemory<byte> state) => _count = BitConverter.ToInt64(state.Span);
    }
}
