using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests that a full heap is not mistaken for a violation.</summary>
public sealed class OutOfMemoryTests
{
    [Fact]
    public void A_full_heap_ends_a_run_without_a_verdict() => Assert.Throws<InsufficientMemoryException>(
        static () => SimScenario.Parse("for 2s").Run(adjust: static options => options with { Checkers = [new FullHeap()] }));

    private sealed class FullHeap : IChecker
    {
        public string Name => "full-heap";

#pragma warning disable MA0012 // It stands for the runtime, which cannot be made to run out of memory here.
        public void Observe(in ServerObservation observation) => throw new InsufficientMemoryException();
    }
}
