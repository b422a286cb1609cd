using RaftSim.Raft;
using RaftSim.Wire;

namespace RaftSim.Server;

// Failure modes, and why they cannot occur:
// 1. Replicas diverge, because one applies a command that it does not support. The required version is in the entry, and in every
//    later snapshot. A server with a lower version halts there (Applier.FatalError), regardless of what a leader assumed about
//    it.
// 2. Servers halt during a rolling upgrade. A version is first used when all servers in the latest configuration have announced
//    it, to this leader or an earlier one (CommonVersionRecorder), and from then on no older server is admitted. A leader admits
//    servers only after the entries of earlier terms are applied.
// 3. A command is applied although its client received a refusal. A session command may arrive twice, but only this leader can
//    accept the duplicate, and it returns the same refusal.

/// <summary>Rejects commands that some server's state machine could not apply, before they enter the leader's log.</summary>
internal sealed class CommandGate(ThisServer self, MemberDirectory members, ClusterState state)
{
    private const int CachedRefusalsMax = 256;

    // Recent refusals that an upgrade could reverse while a duplicate of the request is still in flight.
    private readonly Queue<(CommandId Command, ErrorReply Refusal)> _cachedRefusals = new();
    private (Term Term, int Version) _approved;

    /// <summary>The version that a new server needs: the highest one in the log, committed or not.</summary>
    public int MinimumVersion => Math.Max(state.UsedVersion, _approved.Term == self.Raft.Term ? _approved.Version : 0);

    /// <summary>
    /// Returns why the local state machine rejects a request. Otherwise returns <see langword="null"/>, shortens its command,
    /// and sets the version that it requires. A forwarding server also runs this, because an older leader may validate less, or
    /// lack an optional member. The key of an invalid command may be live, so that only gets its
    /// <see cref="ProposeRequest.Refusal"/>.
    /// </summary>
    public static ErrorReply? Check(ThisServer server, ref ServerRequest request)
    {
        // A command for a later version is rejected by the version check instead.
        if (request is not ProposeRequest propose || server.Machine is not { } machine
            || propose.RequiredVersion > server.CodeVersion)
        {
            return null;
        }

        try
        {
            ReadOnlyMemory<byte> command =
                ShortenedCommand.Of(propose.Payload, propose.RemovedParts)?.RestoreFor(machine) ?? propose.Payload;
            machine.ValidateCommand(command);
            int required = Math.Max(machine.RequiredVersion(command), AddedMachineAdapter.VersionMin(machine));
            propose = Shorten(propose, machine);
            request = required > propose.RequiredVersion ? propose with { RequiredVersion = required } : propose;
            return null;
        }
        catch (Exception e)
        {
            string version = server.CodeVersion > 0 ? $"version {server.CodeVersion} of " : "";
            string text = $"{version}the state machine of {server.Options.Name} refuses the command: {e.Message}";
            if (propose.Key is null || e is WireFormatException)
            {
                return Refusal(text);
            }

            request = Shorten(propose, machine) with { Refusal = propose.Refusal ?? RefusalMessage.OneLine(text) };
            return null;
        }
    }

    /// <summary>
    /// Returns why the command of a request is refused. Otherwise returns <see langword="null"/>, and updates the command
    /// as <see cref="Check"/> does.
    /// </summary>
    public ErrorReply? ApproveOrRefuse(PendingRequest pending, ref ClusterCommand command)
    {
        ServerRequest request = pending.Request;
        if (Check(self, ref request) is { } refusal)
        {
            return refusal;
        }

        if (command is UserCommand { Key: { } key } keyed && request is ProposeRequest proposal)
        {
            ErrorReply? unlessLive = MayLearnVersions(proposal) ? null : RefusalOfNewKey(proposal);
            keyed = keyed with { Key = Describe(key, proposal, unlessLive) };
            if (unlessLive is not null)
            {
                command = keyed with { Payload = default };
                return null;
            }

            command = keyed;
        }

        bool isChanged = !ReferenceEquals(request, pending.Request);
        if (request is ProposeRequest { Payload: var payload, RemovedParts: var removed, RequiredVersion: var version }
            && (isChanged || version > 0 || !removed.IsEmpty))
        {
            command = command switch
            {
                UserCommand user => user with { Payload = payload, RemovedParts = removed, RequiredVersion = version },
                SessionCommand session => session with { Payload = payload, RemovedParts = removed, RequiredVersion = version },
                _ => throw new InvariantException($"a proposal must not become a {command.GetType().Name}"),
            };
        }

        return command.RequiredVersion > 0 ? CheckVersion(pending, command.RequiredVersion) : null;
    }

    /// <summary>
    /// Whether a command that was not refused must wait, because the entries of earlier terms may show that a member supports it,
    /// or because the log has yet to describe its type.
    /// </summary>
    public bool MustWait(ClusterCommand command) => command.RequiredVersion > MinimumVersion
        || (command is UserCommand or SessionCommand && state.CommandTypes?.Term != self.Raft.Term
            && self.DescribedCommands is not null);

    /// <summary>Returns the refusal for a version that a member may lack, without approving it otherwise.</summary>
    public ErrorReply? VersionRefusal(ServerRequest request, int required) =>
        required > MinimumVersion && FindServerBelow(required) is { } blocker
            ? Refusal(request, required, members.DisplayName(blocker.Server), blocker.Version)
            : null;

    /// <summary>Returns why a keyed command that <see cref="Check"/> has passed is refused, unless its key is live.</summary>
    public ErrorReply? RefusalOfNewKey(ProposeRequest command) =>
        command.Refusal is { } invalid ? Refusal(invalid) : VersionRefusal(command, command.RequiredVersion);

    /// <summary>Returns the reply to a command that a state machine does not accept.</summary>
    public static ErrorReply Refusal(string text) => new(ServerErrorKind.Refused, text) { Reason = ReasonCode.CommandRefused };

    // The work of a forwarding server is kept.
    private static ProposeRequest Shorten(ProposeRequest propose, IStateMachine machine) =>
        propose.RemovedParts.IsEmpty && machine is SimpleStateMachine { Contract.Command: not null } typed
        && typed.Shorten(propose.Payload) is { } shortened
            ? propose with { Payload = shortened.Payload, RemovedParts = shortened.RemovedParts }
            : propose;

    // Such a command waits, as one without a key does: see MustWait.
    private bool MayLearnVersions(ProposeRequest command) =>
        command.Refusal is null && !self.HasAppliedEarlierTerms && FindServerBelow(command.RequiredVersion) is { Version: null };

    private ErrorReply Refusal(ServerRequest request, int required, string server, int? version)
    {
        string unknown = $"the version of {server} is not known: start it or remove it first";
        if (MinimumVersion < AddedMachineAdapter.VersionMin(self.Machine) && version is null or 0)
        {
            return AddedMachineAdapter.Rejection(self.Machine!, version is null ? unknown : $"upgrade {server} first");
        }

        string subject = request is ProposeRequest ? "command" : "saved state";
        string obstacle = version is null ? unknown : $"{server} has version {version}: upgrade it first";
        return Refusal($"the {subject} requires version {required} of the state machine, but {obstacle}") with
        {
            AwaitsUpgrade = true,
        };
    }

    private ErrorReply? CheckVersion(PendingRequest pending, int required)
    {
        foreach ((CommandId command, ErrorReply earlier) in _cachedRefusals)
        {
            if (command == pending.Command)
            {
                return earlier;
            }
        }

        if (required <= MinimumVersion)
        {
            return null;
        }

        if (FindServerBelow(required) is not { } blocker)
        {
            _approved = (self.Raft.Term, required);
            return null;
        }

        if (blocker.Version is null && !self.HasAppliedEarlierTerms)
        {
            return null;
        }

        ErrorReply refusal = Refusal(pending.Request, required, members.DisplayName(blocker.Server), blocker.Version);
        if (pending is { Request.IsRepeatable: true, ForwardedBy: not null })
        {
            _cachedRefusals.Enqueue((pending.Command, refusal));
            if (_cachedRefusals.Count > CachedRefusalsMax)
            {
                _cachedRefusals.Dequeue();
            }
        }

        return refusal;
    }

    private (ServerId Server, int? Version)? FindServerBelow(int required)
    {
        int common = self.HasAppliedEarlierTerms ? state.CommonVersion.CodeVersion : 0;
        foreach (ConfiguredServer server in self.Raft.Configuration.Servers)
        {
            // A member that runs may just have been downgraded, and will announce itself.
            Member? member = members.Find(server);
            int? version = server.Id == self.Id ? self.CodeVersion : member?.Announcement?.CodeVersion;
            int assumed = member is null ? common : 0;
            if ((version ?? assumed) < required)
            {
                return (server.Id, version);
            }
        }

        return null;
    }

    // Adds what the entry's bytes do not tell about a checked request. The refusal is the reply if the key is not live.
    private KeyUse Describe(KeyUse key, ProposeRequest request, ErrorReply? refusal)
    {
        TypeShape? shape = (self.Machine as SimpleStateMachine)?.Contract?.Command;
        return shape is null && refusal is null ? key : key with
        {
            Command = CommandFingerprint.Of(request.Payload, ShortenedCommand.Of(request.Payload, request.RemovedParts), shape),
            Refusal = refusal?.Text,
            AwaitsUpgrade = refusal is { AwaitsUpgrade: true },
        };
    }
}
