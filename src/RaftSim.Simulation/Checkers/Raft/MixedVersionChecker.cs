using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Wire;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks a cluster with servers of an old release. No feature is used while a member lacks it, and no such server is
/// admitted after a new version of the state machine was used. A server that was rolled back to the old release does not
/// count as old, because the others may not know that yet.
/// </summary>
internal sealed class MixedVersionChecker(SimWorld world, int level) : IChecker
{
    // The entries that need the upgraded state machine.
    private readonly List<LogPosition> _versioned = [];
    private bool _hasClock;
    private bool _hasAclRecords;

    /// <inheritdoc/>
    public string Name => "old-releases";

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        ref readonly RaftStatus now = ref observation.Now;
        if (now.Role != RaftRole.Leader || observation.ChangedFrom > now.LastIndex || !HasOldServer())
        {
            return;
        }

        ReplicaLog log = observation.Log;
        (int Level, LogIndex Index) needed = default;
        for (LogIndex index = observation.ChangedFrom; index <= now.LastIndex; index = index.Next)
        {
            if (log.EntryAt(index) is not { Kind: EntryKind.Command } entry)
            {
                continue;
            }

            int needs = RequiredLevel(entry);
            if (needs > needed.Level)
            {
                needed = (needs, index);
            }
        }

        LogIndex versioned = _versioned.Find(at => at.Index <= log.LastIndex && log.TermAt(at.Index) == at.Term).Index;
        foreach (ConfiguredServer member in now.Configuration.Servers)
        {
            // A command may have waited for the disk since before this leader admitted the member.
            bool isTooNew = needed.Level > level && log.TermAt(member.AddedAt) < now.Term;
            if ((isTooNew || versioned > LogIndex.Zero) && member.Id != now.Self && FindOldServer(member.Disk) is int old)
            {
                throw new ViolationException(Name, $"server {old} runs a release of level {level}, which does not know the entry "
                    + $"at index {(isTooNew ? needed.Index : versioned)}, but is a member for server {observation.Server}");
            }
        }
    }

    /// <inheritdoc/>
    public void Sent(int server, in Envelope envelope)
    {
        // Other requests may go to a leader whose release is not known yet, which then does not respond.
        if (envelope.Message.Body is ForwardedRequest { Request: var request }
            && OldRelease.LevelOf(request) == OldRelease.NewestLevel && FindOldServer(envelope.ToDisk) is int old)
        {
            throw new ViolationException(
                Name, $"server {server} sends a {request.GetType().Name} to server {old}, which is too old to understand it");
        }
    }

    // Returns the feature level that a command requires. Once the cluster clock has started, it keeps running whichever
    // servers join. Once ACL records exist, they are written even while the version of a server that joined later is unknown.
    private int RequiredLevel(in LogEntry entry)
    {
        ClusterCommand command = WireCodec.DecodeCommand(entry.Payload);
        if (command.RequiredVersion > 0
            || (command is UserCommand user && user.Payload.Span.StartsWith(TallyMachine.UpgradedPrefix)))
        {
            _versioned.Add(new(entry.Index, entry.Term));
        }

        bool startsClock = !_hasClock && command.Clock > Duration.Zero;
        _hasClock |= startsClock;
        bool startsRecords = !_hasAclRecords && command is RestoreCommand { Step.Verb: RestoreVerb.Begin } or WriteRecordsCommand;
        _hasAclRecords |= startsRecords;
        return command switch
        {
            _ when startsClock => OldRelease.NewestLevel,
            RestoreCommand { Step.Bytes: > Limits.RestoreBytesMax } => OldRelease.NewestLevel,
            SessionCommand { Use: { Verb: SessionVerb.Propose, EvictsLowerNumbers: false } } => 2,
            _ => startsRecords ? 1 : 0,
        };
    }

    private bool HasOldServer()
    {
        foreach (SimServer server in world.Servers)
        {
            if (!server.Code.HasRunNew)
            {
                return true;
            }
        }

        return false;
    }

    private int? FindOldServer(DiskId disk)
    {
        foreach (SimServer server in world.Servers)
        {
            if (!disk.IsNone && server.DiskId == disk && !server.Code.HasRunNew)
            {
                return server.Number;
            }
        }

        return null;
    }
}
