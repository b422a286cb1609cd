namespace RaftSim.Simulation.Folders;

/// <summary>The part of a server's disk in which a state machine keeps its state. It outlasts the server's processes.</summary>
internal interface IStateFolder
{
    /// <summary>The path that the state machine is given.</summary>
    string Path { get; }

    /// <summary>Whether <see cref="Copy"/> is possible now. Windows does not let a locked file be read.</summary>
    bool CanBeCopied => true;

    /// <summary>Begins to follow the changes, for <see cref="TryInterrupt"/>.</summary>
    void Watch();

    /// <summary>
    /// Chooses a moment since <see cref="Watch"/> at which the process dies; <see cref="End"/> must follow. Returns false if
    /// nothing was written.
    /// </summary>
    bool TryInterrupt(Prng random);

    /// <summary>Ends the process. Nothing that <paramref name="close"/> writes is kept.</summary>
    void End(Action close, Prng random);

    /// <summary>Deletes everything, while the server is down.</summary>
    void Wipe();

    /// <summary>Returns another folder with what a crash would leave of this one.</summary>
    IStateFolder Copy(Prng random);
}
