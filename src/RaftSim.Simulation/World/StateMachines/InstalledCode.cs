namespace RaftSim.Simulation;

/// <summary>Tracks which of the two versions of the state machine a server has.</summary>
internal sealed class InstalledCode
{
    /// <summary>Whether the next start uses <see cref="SimOptions.UpgradedStateMachine"/>.</summary>
    public bool IsNewInstalled { get; set; }

    /// <summary>Whether the last start used it.</summary>
    public bool RunsNew { get; private set; }

    /// <summary>Whether any start has used it.</summary>
    public bool HasRunNew { get; private set; }

    public void Start()
    {
        RunsNew = IsNewInstalled;
        HasRunNew |= IsNewInstalled;
    }
}
