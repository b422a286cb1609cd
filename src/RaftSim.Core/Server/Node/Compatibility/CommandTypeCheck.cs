using System.Text.Json;
using RaftSim.Raft;

namespace RaftSim.Server;

// Invariant: no server applies, appends or forwards a command whose values mean something else to it than to the version that
// the log describes.
// 1. A leader records its type before the first command of its term (CommandTypeRecorder, CommandGate.MustWait). It does so only
//    after it has compared that type with those of all earlier terms, so a wrong version stops itself, and not its followers.
// 2. A description holds for the commands of its term. A command of a later term without one ends it, so a leader of release
//    0.14.0 never leaves an outdated description behind. A snapshot has the description that holds at its index.
// 3. A server stops before a command that it may misread, and once it has replayed its log (Applier.FatalError). Until then, a
//    later entry may end the description.
// 4. A follower forwards a command only once it has replayed its log, and has applied the entry that added it.
// The description is no part of the state: a snapshot of 0.14.0 lacks it, and nothing else depends on it.

/// <summary>Compares the type of this server's commands with the one that the log has recorded.</summary>
internal sealed class CommandTypeCheck(ThisServer self, ClusterState state)
{
    private RecordedTypes? _compared;
    private Func<ReadOnlyMemory<byte>, LogIndex, string?>? _findErrorIn;

    /// <summary>What this server would misread in commands of the recorded type; <see langword="null"/> if nothing.</summary>
    public string? Error { get; private set; }

    /// <summary>Compares the recorded type, if it has changed.</summary>
    public void Update()
    {
        if (!ReferenceEquals(_compared, state.CommandTypes) && self.Machine is SimpleStateMachine machine)
        {
            _compared = state.CommandTypes;
            TypeComparison? types =
                TypeComparison.Of(_compared?.Description ?? "", machine.Contract?.Command, mayEdit: false, machine.OnTypeProblem);
            _findErrorIn = types is { Misreadings.Count: > 0 }
                ? (command, index) => FindMisreadValue(command, index, machine.Contract!.Command!, types)
                : null;
            Error = types?.Misreadings.FindAll(static one => !one.IsAccepted) is [_, ..] misreadings
                ? $"{Misreading.ErrorFor("the commands of the log", misreadings)}. If no command in the log has such a value, "
                    + $"and no other version will send one, {Misreading.AdviceToAccept(misreadings)}"
                : null;
        }
    }

    /// <summary>
    /// Returns why a committed command must not be applied. The operator's variable accepts a renumbered enum only as long as no
    /// command has such a value.
    /// </summary>
    public string? FindError(ReadOnlyMemory<byte> command, LogIndex index) =>
        Error ?? (command.IsEmpty ? null : _findErrorIn?.Invoke(command, index));

    /// <summary>Whether a follower knows that the leader will read a request as this server does.</summary>
    /// <param name="request">The request.</param>
    /// <param name="submitted">The last entry that the server has handled.</param>
    /// <param name="isReplaying">Whether entries from before its start may follow.</param>
    public bool MayForward(ServerRequest request, LogIndex submitted, bool isReplaying) =>
        request is not ProposeRequest || self.DescribedCommands is null
        || (Error is null && !isReplaying && state.Autopilot is not null
            && self.Raft.Configuration.TryFind(self.Id, out ConfiguredServer own) && own.AddedAt <= submitted);

    private static string? FindMisreadValue(ReadOnlyMemory<byte> command, LogIndex index, TypeShape type, TypeComparison types)
    {
        try
        {
            using JsonDocument json = JsonWalker.Parse(command, type);
            return MisreadValues.FindError(json.RootElement, type, types, $"the command at index {index}");
        }
        catch (JsonException)
        {
            // Applying it reports that.
            return null;
        }
    }
}
