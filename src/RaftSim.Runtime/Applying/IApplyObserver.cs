using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>Lets a test read a state machine safely, and compare the results of all servers.</summary>
internal interface IApplyObserver
{
    /// <summary>The apply stage holds this lock while it calls the state machine.</summary>
    Lock Gate { get; }

    /// <summary>Whether an exception in Apply fails only its command. If not, it stops the server, and so the test.</summary>
    bool ExpectsExceptions => false;

    /// <summary>Called on the apply thread after each entry.</summary>
    void Applied(in AppliedEntry entry, in ApplyResult result);

    /// <summary>Called on the apply thread when a snapshot or an on-disk state has replaced the state.</summary>
    void Restored(LogIndex through);
}
