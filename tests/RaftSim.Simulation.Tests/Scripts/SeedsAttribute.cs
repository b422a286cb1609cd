using System.Reflection;
using Xunit.Sdk;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>Runs a theory with the first seeds. Each one gives a script other choices, and timers in other phases.</summary>
/// <param name="quick">The number of seeds by default.</param>
/// <param name="full">The number in the long checks.</param>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class SeedsAttribute(int quick = 8, int full = 100) : DataAttribute
{
    public IEnumerable<ulong> Values => Enumerable.Range(1, Repeats.Of(quick, full)).Select(static seed => (ulong)seed);

    public override IEnumerable<object[]> GetData(MethodInfo testMethod) => Values.Select(static seed => new object[] { seed });
}
