using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Faults;
using RaftSim.Wire;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks a cluster with servers of an old release. No feature is used while a member lacks it, no such server is admitted after
/// a new version of the state machine was used, refusals name an old server, and everything works after the upgrade. A server
/// that has returned to the old release does not count as old, because the others may not know that yet.
/// </summary>
internal sealed class OldReleases(SimWorld world, int level) : IChecker
{
    private const int TriesMax = 60;

    private static readonly Duration _pause = Duration.Seconds(1);

    // The names and ids of old servers, and the entries that need the upgraded state machine.
    private readonly SortedSet<string> _names = new(StringComparer.Ordinal);
    private readonly List<LogPosition> _versioned = [];
    private bool _hasClock;

    /// <inheritdoc/>
    public string Name => "old-releases";

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        ref readonly RaftStatus now = ref observation.Now;
        if (now.Role != RaftRole.Leader || observation.ChangedFrom > now.LastIndex || !HasOld())
        {
            return;
        }

        ReplicaLog log = observation.Log;
        (int Level, LogIndex Index) needed = default;
        for (LogIndex index = observation.ChangedFrom; index <= now.LastIndex; index = index.Next)
        {
            if (log.EntryAt(index) is { Kind: EntryKind.Command } entry && Note(entry) is var needs && needs > needed.Level)
            {
                needed = (needs, index);
            }
        }

        LogIndex versioned = _versioned.Find(at => at.Index <= log.LastIndex && log.TermAt(at.Index) == at.Term).Index;
        foreach (ConfiguredServer member in now.Configuration.Servers)
        {
            // A command may have waited for the disk since before this leader admitted the member.
            bool isTooNew = needed.Level > level && log.TermAt(member.AddedAt) < now.Term;
            if ((isTooNew || versioned > LogIndex.Zero) && member.Id != now.Self && OldWith(member.Disk) is int old)
            {
                throw new ViolationException(Name, $"server {old} runs a release of level {level}, which does not know the entry "
                    + $"at index {(isTooNew ? needed.Index : versioned)}, but is a member for server {observation.Server}");
            }
        }
    }

    /// <inheritdoc/>
    public void Sent(int server, in Envelope envelope)
    {
        if (envelope.Message.Body is Announcement announcement && !world.At(server).Code.RunsNew)
        {
            _names.Add(announcement.Name);
            _names.Add(envelope.From.Value);
        }

        // Other requests may go to a leader whose release is not known yet, which then does not answer.
        if (envelope.Message.Body is ForwardedRequest { Request: var request }
            && OldRelease.LevelOf(request) == OldRelease.NewestLevel && OldWith(envelope.ToDisk) is int old)
        {
            throw new ViolationException(
                Name, $"server {server} sends a {request.GetType().Name} to server {old}, which is too old to understand it");
        }
    }

    /// <inheritdoc/>
    public void Replied(in ReplyObservation observation)
    {
        if (observation.Reply is not ErrorReply { Text: var text } || !text.EndsWith("upgrade it first", StringComparison.Ordinal)
            || !world.At(observation.Server).Code.RunsNew || world.Reword is not null)
        {
            return;
        }

        // The version that a saved state requires is not in the request.
        bool isNew = OldRelease.LevelOf(observation.Request) > level || observation.Request switch
        {
            ProposeRequest propose => propose.Payload.Span.StartsWith(TallyMachine.UpgradedPrefix),
            var other => other is RestoreSnapshotRequest { Step.Verb: RestoreVerb.Commit },
        };

        // A server finds names by address, and another server may have had that one before.
        if (!isNew || !(text.Split(' ').Any(_names.Contains) || world.Faults[FaultKind.NewAddress] > 0))
        {
            throw new ViolationException(Name, $"server {observation.Server} refuses {SimWorld.Gist(observation.Request)}, but "
                + $"{(isNew ? "names no server of the old release" : "the old release knows that request")}: {text}");
        }
    }

    /// <summary>Requires that the new features work. All servers must be upgraded, and the faults must have ended.</summary>
    public void RequireFeatures()
    {
        int leader = world.Leader ?? 0;
        int asked = Enumerable.Range(0, world.ServerCount).LastOrDefault(other => other != leader && world.IsUp(other), leader);
        LogIndex restore = Require(asked, () => ReleaseFaults.BeginRestore(Limits.RestoreBytesMax + 1));
        world.Call(asked, new RestoreSnapshotRequest(new(RestoreVerb.Abandon, restore)));
        Require(asked, () => ReleaseFaults.NewCommand((ulong)world.Requests.Count));
        if (!world.RunUntil(() => world.Node(asked).State.Clock > Duration.Zero, _pause * TriesMax))
        {
            world.Fail(Name, "every server is upgraded, but the cluster's time has not started");
        }
    }

    private LogIndex Require(int server, Func<ServerRequest> request)
    {
        for (int tries = 1; ; tries++)
        {
            SimRequest asked = world.Call(server, request());
            world.RunUntil(() => asked.IsOver, _pause * TriesMax);
            if (asked.Reply is CommandReply done)
            {
                return done.Index;
            }

            if (tries == TriesMax)
            {
                world.Fail(Name, $"every server is upgraded, but {SimWorld.Gist(asked.Request)} fails: {asked.Reply}");
            }

            world.RunFor(_pause);
        }
    }

    // Returns the level that a command needs. Once the time has started, it runs whichever servers come.
    private int Note(in LogEntry entry)
    {
        ClusterCommand command = WireCodec.DecodeCommand(entry.Payload);
        if (command.RequiredVersion > 0
            || (command is UserCommand user && user.Payload.Span.StartsWith(TallyMachine.UpgradedPrefix)))
        {
            _versioned.Add(new(entry.Index, entry.Term));
        }

        bool startsClock = !_hasClock && command.Clock > Duration.Zero;
        _hasClock |= startsClock;
        return command switch
        {
            _ when startsClock => OldRelease.NewestLevel,
            RestoreCommand { Step.Bytes: > Limits.RestoreBytesMax } => OldRelease.NewestLevel,
            SessionCommand { Use: { Verb: SessionVerb.Propose, ForgetsGaps: false } } => 2,
            RestoreCommand { Step.Verb: RestoreVerb.Begin } or WriteRecordsCommand => 1,
            _ => 0,
        };
    }

    private bool HasOld()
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

    private int? OldWith(DiskId disk)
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
