namespace RaftSim.Integration.Tests;

/// <summary>How a class uses the machine. The classes of one group run in parallel, and the groups in this order.</summary>
internal enum TestGroup
{
    /// <summary>The default: servers in this process, which mostly wait. Two classes run per core.</summary>
    Waiting,

    /// <summary>Child processes and fault schedules, which compute in bursts. Three classes run per two cores.</summary>
    Bursty,

    /// <summary>Simulations, fuzzing and compilation, which would delay a real-time cluster. One class runs per core.</summary>
    CpuBound,

    /// <summary>Load generators, and tests that measure or change the whole process. One class runs at a time.</summary>
    Exclusive,
}

/// <summary>Decides beside which other classes a class runs.</summary>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class TestGroupAttribute(TestGroup group) : Attribute
{
    public TestGroup Group => group;
}
