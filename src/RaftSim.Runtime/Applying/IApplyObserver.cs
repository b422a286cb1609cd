using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>Lets a test read a state machine safely, and compare the results of all servers.</summary>
internal interface IApplyObserver
{
    /// <summary>The apply stage holds this lock while it calls the state machine.</summary>
    Lock Gate { get; }

    /// <summary>Called on the apply thread after each entry.</summary>
    void Applied(in AppliedEntry entry, in ApplyResult result);

    /// <summary>Called on the apply thread when a command has failed, before it is undone.</summary>
    void Failed(in AppliedEntry entry, Exception cause);

    /// <summary>Called on the apply thread when a snapshot or an on-disk state has replaced the state.</summary>
    void Restored(LogIndex through);
}
