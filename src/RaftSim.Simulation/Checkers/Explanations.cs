using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks what a leader's explanation says about each server and about past events, at the moment when it is given. An outlook
/// is read by the documented words with which its remarks begin. Source: docs/AUTOPILOT.md, "Asking why".
/// </summary>
/// <param name="events">Knows which action is under way.</param>
/// <param name="contacts">Provides the clocks and the state of a server.</param>
/// <param name="nodeOf">Returns a running server, by its number.</param>
/// <param name="roundOf">Returns the time between a server's rounds; null while its autopilot must not act.</param>
internal sealed class Explanations(
    AutopilotEvents events, Contacts contacts, Func<int, ServerNode> nodeOf, Func<int, Duration?> roundOf) : IChecker
{
    private const string Nothing = "nothing to do";

    private readonly PerServer<List<Past>> _past = new(_ => []);
    private readonly PerServer<MonoTime> _statesAt = new(_ => default);

    /// <inheritdoc/>
    public string Name => "explanations";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <summary>Records that a leader has just computed a state.</summary>
    public void NoteState(int server) => _statesAt[server] = contacts.Look(server).Now;

    /// <inheritdoc/>
    public void Raised(int server, in ServerEvent raised)
    {
        if (raised.Code.Action == EventAction.Lead)
        {
            _past[server].Clear();
        }
        else if (raised.Kind == ServerEventKind.Autopilot || raised.Code.Action == EventAction.JudgeHealth)
        {
            ServerSight sight = contacts.Look(server);
            bool isAction = AutopilotModel.IsAction(raised)
                && raised.Code.Phase is not (EventPhase.Refused or EventPhase.Dropped);
            AutopilotEventKind kind = raised.Kind switch
            {
                ServerEventKind.HealthChanged => AutopilotEventKind.Health,
                _ => isAction ? AutopilotEventKind.Action : AutopilotEventKind.Refusal,
            };
            bool hasName = kind == AutopilotEventKind.Health && sight.State?.Find(raised.Subject)?.Server.Name is { Length: > 0 }
                && nodeOf(server).Raft!.Status.Configuration.TryFind(raised.Subject, out ConfiguredServer listed)
                && !contacts.HasMoved(listed);
            _past[server].Add(new(sight.Now, kind, hasName));
        }
    }

    /// <inheritdoc/>
    public void Sent(int server, in Envelope envelope)
    {
        if (envelope.Message.Kind == ServerMessageKind.ForwardReply && envelope.Message.Body is ForwardedReply forwarded)
        {
            Judge(server, forwarded.Reply);
        }
    }

    /// <inheritdoc/>
    public void Replied(in ReplyObservation observation) => Judge(observation.Server, observation.Reply);

    private void Judge(int server, ServerReply reply)
    {
        // A follower only passes on what the leader has said earlier.
        if (reply is not AutopilotExplanationReply { Explanation: var said } || said.Time != contacts.Look(server).Wall
            || nodeOf(server) is not { Raft.Status: { Role: RaftRole.Leader } status, State.Autopilot: { } config })
        {
            return;
        }

        HasJudged = true;
        AutopilotState? state = contacts.StateOf(server);
        bool acts = state is { Leader.IsNone: false } && roundOf(server) is not null;
        string? why = (said.Problem.Length == 0) != acts ? "is wrong about whether autopilot can act" : WhyNotPast(server, said);
        if (why is null && acts)
        {
            Elector[] members = [.. AutopilotModel.MembersOf(state!, config, said.Time)];
            Electorate view = new(members, status.Self, config, Headcount.Unknown);
            why = WhyNotPresent(said, state!, view, events.UnderWay(server, status.Term));
        }

        if (why is not null)
        {
            throw new ViolationException(Name, $"an explanation of server {server} {why}");
        }
    }

    private string? WhyNotPast(int server, AutopilotExplanation said)
    {
        MonoTime now = contacts.Look(server).Now;
        if (said.StateTime != (contacts.Look(server).State is null ? WallTime.None : said.Time + (_statesAt[server] - now)))
        {
            return "has the wrong time for the latest state";
        }

        return said.Events.Zip(_past[server].TakeLast(said.Events.Count))
            .Where(pair => said.Time - pair.First.Time != now - pair.Second.At || pair.First.Kind != pair.Second.Kind
                || pair.First.Text.Length is 0 or > Limits.AutopilotEventCharsMax
                || (pair.First.Name.Length == 0 ? pair.Second.HasName : pair.First.Server.IsNone))
            .Select(static pair => $"has an event with the wrong time, kind, name or length: {pair.First.Text}")
            .FirstOrDefault();
    }

    private static string? WhyNotPresent(AutopilotExplanation said, AutopilotState state, Electorate view, ServerEvent? action)
    {
        foreach (ServerExplanation one in said.Servers)
        {
            if (state.Find(one.Id) is not { } known
                || (one.Health, one.Name, one.Address) != (known.Health, known.Server.Name, known.Server.Address))
            {
                return $"has the wrong health, name or address for {one.Id}";
            }

            Elector member = view.Find(one.Id)!;
            EventAction doing = action?.Subject == one.Id ? action.Value.Code.Action : EventAction.None;
            if (UnderWayIn(one.Outlook) != doing
                || !one.Outlook.Split("; ").All(remark => IsTrue(remark, one.Outlook, view, member)))
            {
                return $"says of {one.Id}: {one.Outlook}";
            }
        }

        // A dead server is judged above, because a state must show it before it can go.
        string words = DueChange.MissingVote(view) is null ? "will " : "will promote ";
        return action is null && DueChange.In(view) is { Checker: not "dead-removed" } due
            && !said.Servers.Any(one => one.Outlook.Contains(words, StringComparison.Ordinal))
            ? $"foresees nothing, although {due.Why}"
            : null;
    }

    private static EventAction UnderWayIn(string outlook) => outlook.Split(' ')[0] switch
    {
        "promoting" => EventAction.Promote,
        "demoting" => EventAction.Demote,
        "removing" => EventAction.RemoveFailed,
        "transferring" => EventAction.TransferLeadership,
        _ => default,
    };

    private static bool IsTrue(string remark, string outlook, Electorate view, Elector one) => remark.Split(' ') switch
    {
        _ when remark is Nothing => one.IsAlive
            && !(one is { Votes: false, IsKnown: true, IsReplica: false, Zone: "" } && !Array.Exists(view.Members, view.IsOlder)),
        ["will", "promote", ..] => one.IsCandidate && VotersReplaced.WhyNotPromoted(view, one) is null,
        ["will", "be", "promoted:", ..] => one is { Votes: false, IsReplica: false, IsHealthy: true, IsStable: false },
        ["will", "be", "promoted", ..] => one is { Votes: false, IsReplica: false, IsHealthy: false },
        ["will", "demote", ..] => one.Votes && one != view.Leader && (one.IsReplica || one.Zone.Length > 0 || view.IsOlder(one)),
        ["will", "transfer", ..] => one.IsHealthyVoter && view.Leader is { IsBehind: true } or { IsReplica: true },
        ["will", "remove", ..] => !one.IsAlive && view.Config.CleanupDeadServers,
        ["will", "not", var verb, ..] =>
            view.HealthyVoters < view.Voters.Length && !outlook.Contains($"will {verb} ", StringComparison.Ordinal),
        ["kept", ..] => !one.IsAlive,
        _ => remark.Length > 0,
    };

    private readonly record struct Past(MonoTime At, AutopilotEventKind Kind, bool HasName);
}
