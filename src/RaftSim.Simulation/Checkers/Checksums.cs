using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks the comparison of states. No server is reported whose state is right, and one whose state was made to differ is
/// reported within a minute after the faults. In a world where nothing was made to differ, a report or a different checksum shows
/// a mistake of the state machine.
/// </summary>
internal sealed class Checksums(SimWorld world) : IChecker
{
    private static readonly Duration _bound = Duration.Seconds(60);

    // The servers that may have had a wrong state, and the snapshots that may hold one.
    private readonly SortedSet<int> _suspects = [];
    private readonly SortedSet<LogIndex> _suspectSnapshots = [];
    private bool _mayLackMajority;

    /// <inheritdoc/>
    public string Name => "checksums";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; }

    /// <summary>Whether a state was made to differ, so that the cluster need not become healthy.</summary>
    public bool IsPlanted => _suspects.Count > 0;

    /// <summary>Notes that the state of a server differs from now on, or may do so.</summary>
    public void Plant(int server)
    {
        _suspects.Add(server);
        world.Checkers.OfType<StateMachineSafety>().First().AnswersMayDiffer = true;
        world.Checkers.OfType<Linearizability>().First().AnswersMayDiffer = true;
        Array.ForEach([.. world.Servers], one => NoteVoters(one.Status.Configuration));
    }

    /// <summary>Notes that a server captures its state for a snapshot.</summary>
    public void Captured(int server, LogIndex through)
    {
        if (_suspects.Contains(server))
        {
            _suspectSnapshots.Add(through);
        }
    }

    /// <inheritdoc/>
    public void Restored(int server, int incarnation, LogIndex through)
    {
        if (_suspectSnapshots.Contains(through))
        {
            Plant(server);
        }
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        if (IsPlanted)
        {
            NoteVoters(observation.Now.Configuration);
        }
    }

    /// <inheritdoc/>
    public void Raised(int server, in ServerEvent raised)
    {
        if (raised.Code is { Action: EventAction.CompareState, Phase: EventPhase.Failed })
        {
            throw new ViolationException(Name, $"on server {server}, {raised.Text}");
        }

        if (raised.Code is { Action: EventAction.CompareState, Reason: ReasonCode.StateDiffers }
            && !_suspects.Contains(server) && !_mayLackMajority)
        {
            throw new ViolationException(Name, $"server {server} is reported: {raised.Text}");
        }
    }

    /// <summary>Judges the states after the faults, when the servers have applied everything.</summary>
    public void Examine()
    {
        if (!IsPlanted)
        {
            RequireSameChecksums();
            return;
        }

        HasJudged = true;
        if (!world.RunUntil(() => Misjudged() is null, _bound))
        {
            world.Fail(Name, $"{_bound} after the faults, {Misjudged()}");
        }
    }

    private static string StateOf(SimServer server)
    {
        using ISnapshotSource source = server.Apply!.Machine.Capture()!;
        byte[] bytes = new byte[4_096];
        return Convert.ToHexString(bytes, 0, source.Read(bytes));
    }

    private void NoteVoters(Configuration configuration)
    {
        int voters = 0, right = 0;
        foreach (ConfiguredServer voter in configuration.Servers)
        {
            int vote = voter.Suffrage == Suffrage.Voter ? 1 : 0;
            voters += vote;
            right += _suspects.Any(suspect => world.At(suspect).DiskId == voter.Disk) ? 0 : vote;
        }

        _mayLackMajority |= voters > 0 && right < Rulebook.Majority(voters);
    }

    private void RequireSameChecksums()
    {
        SortedDictionary<(LogIndex Index, int Version), (int Server, ulong Sum)> seen = [];
        foreach (SimServer server in world.Servers)
        {
            if (server.Apply is not { } stage || (world.Options.UpgradedStateMachine is not null && !server.Code.RunsNew)
                || stage.Machine.GetStateChecksum() is not { } sum)
            {
                continue;
            }

            (LogIndex, int) place = (stage.LastApplied, stage.Machine.CodeVersion);
            if (!seen.TryAdd(place, (server.Number, sum)))
            {
                HasJudged = true;
                if (seen[place].Sum != sum)
                {
                    world.Fail(Name, $"servers {seen[place].Server} and {server.Number} have different checksums at index "
                        + $"{stage.LastApplied}: their states differ, or the checksum depends on more than the state");
                }
            }
        }
    }

    // Compares the leader's findings with the states themselves, which must be small, and the same bytes if they are equal.
    private string? Misjudged()
    {
        if (world.Leader is not int leader || world.Node(leader).AutopilotState is not { } state)
        {
            return "no leader has judged the servers";
        }

        (AutopilotServerState Seen, string State)[] members =
        [
            .. world.Servers.ToArray().Where(server => server.Apply is not null && state.Find(server.Status.Self) is not null)
                .Select(server => (state.Find(server.Status.Self)!, StateOf(server))),
        ];
        int majority = Rulebook.Majority(state.Voters.Count);
        foreach ((AutopilotServerState seen, string own) in members)
        {
            bool isWrong = members.Count(other => Rulebook.Votes(other.Seen) && own.Equals(other.State, StringComparison.Ordinal))
                < majority;
            if (isWrong != seen.Stats.Divergence.At > LogIndex.Zero || (isWrong && seen.Health.Healthy))
            {
                return isWrong ? $"{seen.Server.Name} differs, and is not reported" : $"{seen.Server.Name} is still reported";
            }
        }

        return null;
    }
}
