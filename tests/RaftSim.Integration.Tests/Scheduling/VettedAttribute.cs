namespace RaftSim.Integration.Tests;

/// <summary>
/// Puts a test on real threads, or a class of them, into the quick tier. It must have passed <c>tests/tools/Stress/run</c>.
/// </summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
internal sealed class VettedAttribute : Attribute;
