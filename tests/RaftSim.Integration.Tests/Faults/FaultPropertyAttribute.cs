using FsCheck.Xunit;

namespace RaftSim.Integration.Tests.Faults;

/// <summary>A property with the seed of <see cref="FaultSeeds"/>.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class FaultPropertyAttribute : PropertyAttribute
{
    public FaultPropertyAttribute() => Replay = $"{FaultSeeds.First},7";
}

/// <summary>The number of schedules for each property of a class, as in <see cref="Repeats.Of"/>.</summary>
[AttributeUsage(AttributeTargets.Class)]
public sealed class SchedulesAttribute : PropertiesAttribute
{
    public SchedulesAttribute(int quick, int full) => MaxTest = Repeats.Of(quick, full);
}
