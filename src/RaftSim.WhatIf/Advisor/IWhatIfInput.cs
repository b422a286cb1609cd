namespace RaftSim.WhatIf.Advisor;

/// <summary>The file and the running cluster from which the scenarios of one command are built.</summary>
internal interface IWhatIfInput
{
    /// <summary>Whether a server that failed just before the import could have gone undetected.</summary>
    bool MayMissRecentFailure { get; }

    /// <summary>
    /// Builds the scenario for a command line. A <see cref="WhatIfException"/> names the option or the position in the file.
    /// </summary>
    WhatIfScenario BuildScenario(WhatIfArguments arguments);
}
