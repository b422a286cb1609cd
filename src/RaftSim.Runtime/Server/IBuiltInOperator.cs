namespace RaftSim.Runtime;

/// <summary>
/// Marks RaftSim's own servers. Any other <see cref="IOperator"/> may wrap one of them, and so hide its application's tokens.
/// </summary>
internal interface IBuiltInOperator : IOperator;
