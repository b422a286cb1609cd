using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Scenarios;

/// <summary>Observes the run of a scenario, to report on it. It does not affect the run.</summary>
internal interface IScenarioRecorder
{
    /// <summary>Handles the start of the run.</summary>
    void Begin();

    /// <summary>Suppresses the world's log messages from now on, because the report already contains their cause.</summary>
    void BeginSuppress();

    /// <summary>Stops suppressing the world's log messages.</summary>
    void EndSuppress();

    /// <summary>Records a scripted action, and suppresses the world's log messages until <see cref="EndSuppress"/>.</summary>
    void RecordAction(string template, ReadOnlySpan<int> servers);

    /// <summary>Records a log message of the world, unless the report already contains its cause.</summary>
    void OnLog(WorldEvent raised);

    /// <summary>Handles an event of a server that matters to an operator.</summary>
    void OnEvent(in ServerEvent raised);

    /// <summary>Records that the operator requests a leadership transfer to a server.</summary>
    void OnTransfer(int to);

    /// <summary>Records a configuration committed by a leader that steps down before the next poll.</summary>
    void OnConfigCommitted(Configuration? config);

    /// <summary>Records a client's write attempt, and the server that it was sent to, if any.</summary>
    void OnWriteSent(int? server = null);

    /// <summary>Records that the cluster has lost committed entries.</summary>
    void OnDataLost();

    /// <summary>Handles a failed expectation.</summary>
    void OnUnmetExpectation(string message);
}
