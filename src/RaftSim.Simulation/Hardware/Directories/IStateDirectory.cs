namespace RaftSim.Simulation.Directories;

/// <summary>The directory in which a state machine persists its state. It survives server restarts.</summary>
internal interface IStateDirectory
{
    /// <summary>The path that the state machine is given.</summary>
    string Path { get; }

    /// <summary>Whether <see cref="Clone"/> is possible now. Windows does not let a locked file be read.</summary>
    bool CanBeCloned => true;

    /// <summary>Starts tracking changes, for <see cref="TryInterrupt"/>.</summary>
    void Watch();

    /// <summary>
    /// Chooses a crash point since <see cref="Watch"/>; <see cref="EndProcess"/> must follow. Returns false if nothing was
    /// written.
    /// </summary>
    bool TryInterrupt(Prng random);

    /// <summary>Simulates the end of the process. Nothing that <paramref name="close"/> writes is kept.</summary>
    void EndProcess(Action close, Prng random);

    /// <summary>Deletes everything, while the server is down.</summary>
    void Wipe();

    /// <summary>Returns a crash-consistent copy of this directory.</summary>
    IStateDirectory Clone(Prng random);
}
