using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.WhatIf.Nomad;

/// <summary>
/// The last entry of a log, with the state accumulated by the log. It represents the whole log, so a follower catches up with a
/// single message.
/// </summary>
/// <param name="Term">The term of the entry.</param>
/// <param name="Index">Its index.</param>
/// <param name="RaftConfig">The latest configuration.</param>
/// <param name="ConfigIndex">The index of that configuration.</param>
/// <param name="Settings">The autopilot settings.</param>
internal sealed record LogTip(Term Term, LogIndex Index, Configuration RaftConfig, LogIndex ConfigIndex, AutopilotConfig Settings)
{
    /// <summary>The log of a new server.</summary>
    public static LogTip Empty { get; } = new(default, default, Configuration.Empty, default, AutopilotConfig.Default);

    /// <summary>Returns whether this log is more up to date than another. Raft dissertation, section 3.6.1.</summary>
    public bool IsAheadOf(LogTip other) => Term > other.Term || (Term == other.Term && Index > other.Index);
}

/// <summary>The persistent state of a modelled server.</summary>
/// <param name="id">The id of the server. An empty disk gets a new one.</param>
internal sealed class NomadDisk(ServerId id)
{
    /// <summary>The id of the server.</summary>
    public ServerId Id => id;

    /// <summary>The current term.</summary>
    public Term Term { get; set; }

    /// <summary>The latest vote.</summary>
    public (Term Term, int For) Vote { get; set; }

    /// <summary>The other members that were alive when the server last ran; none if it has left. Serf stores them.</summary>
    public int[] Peers { get; set; } = [];

    /// <summary>The log.</summary>
    public LogTip Tip { get; set; } = LogTip.Empty;
}
