namespace RaftSim.Runtime;

/// <summary>The server of a test, whose clients wait in the test's time.</summary>
internal interface IOperatorWithTime : IOperator
{
    TimeProvider Time { get; }

    /// <summary>Returns the time in which the clients of any server wait.</summary>
    static TimeProvider Of(IOperator? server) => (server as IOperatorWithTime)?.Time ?? TimeProvider.System;
}
