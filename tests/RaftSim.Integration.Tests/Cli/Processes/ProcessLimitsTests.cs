using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Cli;

[Deterministic]
public sealed class ProcessLimitsTests
{
    [Theory]
    [InlineData(21UL, null, "21 threads for all processes of this user: raise ulimit -u")]
    [InlineData(21UL, 4_915UL, "21 threads for all processes of this user")]
    [InlineData(96_000UL, 21UL, "21 threads for this control group: raise TasksMax")]
    [InlineData(null, 21UL, "21 threads for this control group")]
    [InlineData(null, null, "the system has no room for another one")]
    public void The_lower_limit_on_threads_is_named(ulong? ofUser, ulong? ofGroup, string expected) =>
        Assert.Contains(expected, ProcessLimits.DescribeThreads(ofUser, ofGroup), StringComparison.Ordinal);

    [Fact]
    public void An_allocation_that_fails_is_not_blamed_on_threads() =>
        Assert.Null(ProcessLimits.Explain(Assert.Throws<OutOfMemoryException>(static () => new byte[int.MaxValue])));
}
