namespace RaftSim.Integration.Tests;

/// <summary>
/// Puts a class into the quick tier, because its tests start no server, socket, timer or process. Those of its tests that do, or
/// that take long, are marked <see cref="ExtendedAttribute"/>.
/// </summary>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class DeterministicAttribute : Attribute;
