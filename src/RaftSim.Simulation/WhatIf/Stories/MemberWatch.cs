using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Scenarios;
using static RaftSim.Simulation.Stories.StoryText;

namespace RaftSim.Simulation.Stories;

/// <summary>A cluster member and its tracked health state.</summary>
/// <param name="number">The number of the server.</param>
/// <param name="entry">Its entry in the configuration.</param>
internal sealed class StoryMember(int number, ConfiguredServer entry)
{
    /// <summary>The number of the server.</summary>
    public int Number => number;

    /// <summary>Its entry in the last committed configuration.</summary>
    public ConfiguredServer Entry { get; set; } = entry;

    /// <summary>Whether it is a voter.</summary>
    public bool IsVoter => Entry.Suffrage == Suffrage.Voter;

    /// <summary>Whether the last health check listed it as healthy; null if no check has listed it yet.</summary>
    public bool? IsHealthy { get; set; }

    /// <summary>Whether any health check has listed it as healthy.</summary>
    public bool WasHealthy { get; set; }

    /// <summary>Whether it was listed as failed since it was last healthy.</summary>
    public bool HasFailed { get; set; }

    /// <summary>How long it has continuously been faulty while reported as healthy.</summary>
    public Duration HiddenFor { get; set; }
}

/// <summary>Tracks the committed configuration: admissions, promotions, demotions, removals and refusals.</summary>
/// <param name="stage">The cluster.</param>
/// <param name="notes">Receives the events.</param>
internal sealed class MemberWatch(Stage stage, StoryNotes notes)
{
    private readonly SortedSet<(ServerId Server, EventAction Action)> _issued = [];
    private readonly SortedSet<(ServerId Server, EventAction Action, ReasonCode Reason)> _refused = [];
    private readonly SortedSet<int> _removed = [];
    private Configuration? _votes;

    /// <summary>The members in the last committed configuration, in the order of their numbers.</summary>
    public StoryMember[] All { get; private set; } = [];

    /// <summary>The servers that were removed and have not rejoined.</summary>
    public IReadOnlyCollection<int> Removed => _removed;

    /// <summary>Returns the member with a number; null if that server is not a member.</summary>
    public StoryMember? Find(int server)
    {
        foreach (StoryMember member in All)
        {
            if (member.Number == server)
            {
                return member;
            }
        }

        return null;
    }

    /// <summary>Returns a member's actual fault. Reachability is relative to the given leader.</summary>
    public Trouble TroubleOf(StoryMember member, int? leader) => member.Number switch
    {
        int server when stage.IsWiped(server, member.Entry) => Trouble.Wiped,
        int server when !stage.IsUp(server) => Trouble.Down,
        int server when stage.IsPaused(server) => Trouble.Paused,
        int server when leader is int other && other != server && !(stage.Reaches(server, other) && stage.Reaches(other, server))
            => Trouble.CutOff,
        int server => stage.DiskTroubleOf(server),
    };

    /// <summary>Returns the names and faults of the faulty members. Reachability is relative to the given leader.</summary>
    public (string Name, Trouble Trouble)[] InTrouble(int? leader, IEnumerable<StoryMember> members) =>
    [
        .. members.Select(member => (stage.NameOf(member.Number), Trouble: TroubleOf(member, leader)))
            .Where(static one => one.Trouble != Trouble.None),
    ];

    /// <summary>
    /// Returns the number of responsive voters in excess of the quorum; negative if the leader has no majority.
    /// </summary>
    public int SpareOf(int leader)
    {
        int voters = 0;
        int answering = 0;
        foreach (StoryMember member in All)
        {
            voters += member.IsVoter ? 1 : 0;
            answering += member.IsVoter && TroubleOf(member, leader).Answers() ? 1 : 0;
        }

        return answering - ((voters / 2) + 1);
    }

    /// <summary>Returns the cluster's actual resilience. Reachability is relative to the given leader.</summary>
    public Strength StrengthOf(int? leader)
    {
        (int voters, int working) = (0, 0);
        foreach (StoryMember member in All)
        {
            voters += member.IsVoter ? 1 : 0;
            working += member.IsVoter && TroubleOf(member, leader) is Trouble.None or Trouble.SlowDisk ? 1 : 0;
        }

        return new(working, Math.Max(0, working - ((voters / 2) + 1)));
    }

    /// <summary>Handles an event of a leader's autopilot.</summary>
    public void Raised(in ServerEvent raised)
    {
        (EventAction action, EventPhase phase, ReasonCode reason) = raised.Code;
        if (phase == EventPhase.Issued)
        {
            _issued.Add((raised.Subject, action));
        }
        else if (phase == EventPhase.Failed)
        {
            _issued.Remove((raised.Subject, action));
        }
        else if (notes.IsOpen && reason != ReasonCode.NotShown && phase is EventPhase.Refused or EventPhase.Dropped
            && _refused.Add((raised.Subject, action, reason)))
        {
            int server = stage.NumberOf(raised.Subject) ?? -1;
            string text = WorldWords.OfServer(raised.Text).Replace($" s{server}:", $" {Who}:", StringComparison.Ordinal)
                .Replace("kept ", "autopilot keeps ", StringComparison.Ordinal)
                .Replace("did not ", "autopilot does not ", StringComparison.Ordinal);
            notes.Add(StoryEventKind.Refused, Rename(text, stage.NameOf), server, $" {action} {reason}");
        }
    }

    /// <summary>Records the servers that autopilot has removed before the clock started.</summary>
    public void NoteAbsent()
    {
        foreach (int server in Enumerable.Range(0, stage.ServerCount).Where(one => stage.IsHere(one) && Find(one) is null))
        {
            notes.Add(StoryEventKind.Remark, $"{Who} is down, and no longer count{Singular} as a member", server, " absent");
            _removed.Add(server);
        }
    }

    /// <summary>Records how a committed configuration differs from the one before.</summary>
    public void Look(Configuration votes)
    {
        if (ReferenceEquals(votes, _votes))
        {
            return;
        }

        _votes = votes;
        List<StoryMember> members = [];
        foreach (StoryMember member in All)
        {
            if (votes.TryFind(member.Entry.Id, out ConfiguredServer entry) && IsSame(member.Entry, entry))
            {
                members.Add(member);
                Update(member, entry);
            }
            else
            {
                bool isByAutopilot = WasIssued(member, EventAction.RemoveFailed, EventAction.RemoveStale);
                string what = stage.IsWiped(member.Number, member.Entry) ? $"the old identity of {Who}" : Who;
                notes.Add(
                    StoryEventKind.Removed, isByAutopilot ? $"autopilot removes {what}" : $"{what} is removed", member.Number);
                _removed.Add(member.Number);
            }
        }

        foreach (ConfiguredServer entry in votes.Servers)
        {
            if (!members.Exists(member => member.Entry.Id == entry.Id) && stage.NumberOf(entry.Id) is int server)
            {
                members.Add(new(server, entry));
                notes.Add(StoryEventKind.Admitted, $"{Who} is admitted{(members[^1].IsVoter ? "" : " without a vote")}", server);
                _removed.Remove(server);
            }
        }

        All = [.. members.OrderBy(static member => member.Number)];
    }

    // A server can be removed and admitted again between two polls. One that has only changed its address was a member
    // throughout.
    private static bool IsSame(in ConfiguredServer before, in ConfiguredServer now) =>
        before.Disk == now.Disk && (before.AddedAt == now.AddedAt || before.Address != now.Address);

    private void Update(StoryMember member, ConfiguredServer entry)
    {
        bool wasVoter = member.IsVoter;
        member.Entry = entry;
        if (member.IsVoter && !wasVoter)
        {
            string form = WasIssued(member, EventAction.Promote) ? $"autopilot promotes {Who}" : $"{Who} is promoted";
            notes.Add(StoryEventKind.Promoted, form, member.Number);
        }
        else if (wasVoter && !member.IsVoter)
        {
            string form = WasIssued(member, EventAction.Demote) ? $"autopilot demotes {Who}" : $"{Who} is demoted";
            notes.Add(StoryEventKind.Demoted, form, member.Number);
        }
    }

    // Autopilot raises an event for each change that it issues.
    private bool WasIssued(StoryMember member, params EventAction[] actions) =>
        _issued.RemoveWhere(issued => issued.Server == member.Entry.Id && actions.Contains(issued.Action)) > 0;
}
