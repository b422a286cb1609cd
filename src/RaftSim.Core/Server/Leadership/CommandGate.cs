using RaftSim.Raft;

namespace RaftSim.Server;

// What could break, and why it does not:
// 1. Replicas differ, because one applies a command that it does not know. The required version is in the entry, and in every
//    later snapshot. A server with a lower version stops there (Applier.Outdated), whatever a leader believed about it.
// 2. Servers stop in an orderly upgrade. A version is first used when all servers of the latest configuration have announced it,
//    and from then on no older server is admitted. A leader admits servers only after the entries of earlier terms are applied.
// 3. A command is applied although its caller was told that it is refused. A session's command may arrive twice, but only this
//    leader can accept the copy, and it gives the same verdict again.

/// <summary>Keeps commands out of the leader's log that the state machine of some server could not apply.</summary>
internal sealed class CommandGate(ThisServer self, MemberDirectory members, ClusterState state)
{
    // The message of an exception may quote the whole command.
    private const int ReasonLengthMax = 1_000;
    private const int RememberedMax = 256;

    // The latest refusals that an upgrade could reverse while a copy of the request is still on its way.
    private readonly Queue<(CommandId Command, ErrorReply Refusal)> _refused = new();
    private (Term Term, int Version) _passed;

    /// <summary>The version that a new server needs: the highest one in the log, committed or not.</summary>
    public int LowestAdmitted => Math.Max(state.UsedVersion, _passed.Term == self.Raft.Term ? _passed.Version : 0);

    /// <summary>
    /// Returns a request as it is forwarded: with the version that its command requires, which an older leader cannot know.
    /// </summary>
    public static ServerRequest WithVersion(ThisServer sender, ServerRequest request)
    {
        try
        {
            return request is ProposeRequest propose && sender.CodeVersion > 0
                && Check(sender.Machine!, propose.Payload) is var required && required > propose.RequiredVersion
                ? propose with { RequiredVersion = required }
                : request;
        }
        catch (Exception)
        {
            // The leader decides, because it may know more commands.
            return request;
        }
    }

    /// <summary>
    /// Returns why the command of a request is refused. Otherwise returns <see langword="null"/>, and writes the version that the
    /// command requires into it.
    /// </summary>
    public ErrorReply? Objection(PendingRequest pending, ref ClusterCommand command)
    {
        if (pending.Request is ProposeRequest propose && self.Machine is { } machine)
        {
            try
            {
                int required = propose.RequiredVersion > self.CodeVersion
                    ? propose.RequiredVersion
                    : Math.Max(propose.RequiredVersion, Check(machine, propose.Payload));
                command = required > 0 ? command with { RequiredVersion = required } : command;
            }
            catch (Exception e)
            {
                string reason = e.Message.Length > ReasonLengthMax ? $"{e.Message[..ReasonLengthMax]}…" : e.Message;
                string version = self.CodeVersion > 0 ? $"version {self.CodeVersion} of " : "";
                return Refusal($"{version}the state machine of {self.Options.Name} refuses the command: {reason}");
            }
        }

        return command.RequiredVersion > 0 ? ObjectionToVersion(pending, command.RequiredVersion) : null;
    }

    private static int Check(IStateMachine machine, ReadOnlyMemory<byte> command)
    {
        machine.ValidateCommand(command);
        return machine.RequiredVersion(command);
    }

    private static ErrorReply Refusal(string text) => new(ServerErrorKind.Refused, text) { Reason = ReasonCode.CommandRefused };

    private ErrorReply? ObjectionToVersion(PendingRequest pending, int required)
    {
        foreach ((CommandId command, ErrorReply earlier) in _refused)
        {
            if (command == pending.Command)
            {
                return earlier;
            }
        }

        if (required <= LowestAdmitted)
        {
            return null;
        }

        if (FirstWithout(required) is not { } obstacle)
        {
            _passed = (self.Raft.Term, required);
            return null;
        }

        string what = pending.Request is ProposeRequest ? "command" : "saved state";
        ErrorReply refusal = Refusal($"the {what} requires version {required} of the state machine, but {obstacle}");
        if (pending is { Request.IsRepeatable: true, ForwardedBy: not null })
        {
            _refused.Enqueue((pending.Command, refusal));
            if (_refused.Count > RememberedMax)
            {
                _refused.Dequeue();
            }
        }

        return refusal;
    }

    private string? FirstWithout(int required)
    {
        foreach (ConfiguredServer server in self.Raft.Configuration.Servers)
        {
            int? version = server.Id == self.Id ? self.CodeVersion : members.Find(server)?.Announcement?.CodeVersion;
            if (version is null)
            {
                return $"the version of {members.Display(server.Id)} is not known: start it or remove it first";
            }

            if (version < required)
            {
                return $"{members.Display(server.Id)} has version {version}: upgrade it first";
            }
        }

        return null;
    }
}
