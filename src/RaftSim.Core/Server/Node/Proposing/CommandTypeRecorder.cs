namespace RaftSim.Server;

/// <summary>Records the type of a leader's commands in its log. <see cref="CommandTypeCheck"/> has the invariant.</summary>
internal sealed class CommandTypeRecorder(
    ThisServer self, WallClock wallClock, IdGenerator identities, Applier applier, Proposer proposer)
{
    private (Term Term, bool HasOlderMember) _proposed;

    // Its snapshots drop the description, so that is repeated when the last such member has been upgraded.
    private bool HasOlderMember => applier.State.CommonVersion.CommandLevel is > 0 and < ClusterCommand.StoredTypesLevel;

    /// <summary>Proposes the description if it is due, on a leader that is ready. Returns whether it did.</summary>
    public bool ProposeIfDue(MonoTime now)
    {
        if (self.DescribedCommands is not { } commands || _proposed == (self.Raft.Term, HasOlderMember)
            || applier.CommandTypes.Error is not null)
        {
            return false;
        }

        // The servers of the previous version lack the variable, and must not stop for what it accepts.
        TypeDescription description = DroppedMembers.Allowed is [_, ..] accepted ? new(commands, accepted) : commands.Description;

        // Every release can apply this command, and it leaves existing settings unchanged.
        InitializeAutopilotCommand command = new(self.Options.InitialAutopilot)
        {
            Id = identities.NextCommand(self.Id),
            Time = wallClock.At(now),
            CommandTypes = description.Text,
        };
        if (proposer.ProposeInternal(command, now) is null)
        {
            return false;
        }

        _proposed = (self.Raft.Term, HasOlderMember);
        return true;
    }
}
