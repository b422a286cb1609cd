using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Tidy;

/// <summary>Tests that binaries built against 0.4.0 still find the types that have moved to another assembly.</summary>
[Deterministic]
public sealed class TypeForwardTests
{
    [Fact]
    public void The_fault_testing_types_are_forwarded() =>
        Assert.Equal(16, typeof(DiskConformance).Assembly.GetForwardedTypes().Count(static type => !type.IsNested));
}
