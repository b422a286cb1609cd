namespace RaftSim.Server;

/// <summary>Appends the entries that <see cref="ChecksumRestartRule"/> asks for.</summary>
internal sealed class ChecksumRestartProposer(
    ThisServer self, WallClock wallClock, IdGenerator identities, Compatibility compatibility, LeaderAutopilot autopilot,
    Proposer proposer)
{
    private (Term Term, LogIndex Index) _proposed;

    /// <summary>Proposes a restart if one is needed. Returns whether it did.</summary>
    public bool ProposeIfNeeded(MonoTime now)
    {
        ChecksumRestart restart = autopilot.FindChecksumRestart(_proposed.Term == self.Raft.Term ? _proposed.Index : default);

        // A server of an earlier release would ignore the restart, and could then no longer be compared.
        if (restart == ChecksumRestart.None || !compatibility.IsSupportedByAll(ClusterCommand.ChecksumRestartLevel))
        {
            return false;
        }

        // Every release can apply this command, so RaftSim itself can still be downgraded. It leaves existing settings unchanged.
        InitializeAutopilotCommand command = new(self.Options.InitialAutopilot)
        {
            Id = identities.NextCommand(self.Id),
            Time = wallClock.At(now),
            ChecksumRestart = restart,
        };
        if (proposer.ProposeInternal(command, now) is not { } index)
        {
            return false;
        }

        _proposed = (self.Raft.Term, index);
        return true;
    }
}
