using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks autopilot's rounds of stats by their messages. Each round has a new number, waits for its answers for half an
/// interval, and ends in a state with exactly those answers. Source: docs/AUTOPILOT.md, "Cadence", and decision 5.
/// </summary>
/// <param name="contacts">Provides the clocks of a server.</param>
/// <param name="intervalOf">Returns the time between a server's rounds of stats.</param>
internal sealed class StatsRounds(Contacts contacts, Func<int, Duration> intervalOf) : IChecker
{
    private readonly PerServer<Reign?> _reigns = new(_ => null);

    /// <inheritdoc/>
    public string Name => "stats-rounds";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Stopped(int server) => _reigns[server] = null;

    /// <inheritdoc/>
    public void Raised(int server, in ServerEvent raised)
    {
        if (raised.Code.Action == EventAction.Lead)
        {
            _reigns[server] = new(contacts.Look(server).Now) { LastNumber = _reigns[server]?.LastNumber ?? 0 };
        }
        else if (raised.Kind == ServerEventKind.ConfigurationChanged && _reigns[server]?.Open is { } round)
        {
            round.HasOtherMembers = true;
        }
    }

    /// <inheritdoc/>
    public void Sent(int server, in Envelope envelope)
    {
        // A request without a number belongs to an admission.
        if (envelope.Message.Kind != ServerMessageKind.StatsRequest || _reigns[server] is not { } reign
            || envelope.Message.Body is not StatsRequest { Round: > 0 and var number })
        {
            return;
        }

        Round round = reign.Open?.Number == number ? reign.Open : Begin(server, reign, number);
        if (!round.Asked.TryAdd(envelope.To, new(envelope.ToDisk, envelope.ToAddress)) && !round.IsFirst)
        {
            throw Wrong(server, $"asks {envelope.To} twice in round {number}");
        }
    }

    /// <inheritdoc/>
    public void Received(int server, in Envelope envelope)
    {
        if (envelope.Message.Kind == ServerMessageKind.StatsReply && envelope.Message.Body is StatsReply reply
            && _reigns[server]?.Open is { } round && round.Number == reply.Round
            && round.Asked.TryGetValue(envelope.From, out Question? question))
        {
            question.Answers.Add(reply.Stats);
            question.IsAnswered |= (envelope.FromDisk, envelope.FromAddress) == (question.Disk, question.Address);
        }
    }

    /// <summary>Judges a leader's new state. It ends the latest round that began before this moment.</summary>
    public void Judge(int server, AutopilotState state, in RaftStatus status)
    {
        if (_reigns[server] is not { } reign)
        {
            return;
        }

        MonoTime now = contacts.Look(server).Now;
        bool hasNext = reign.Open?.Began == now;
        Round? round = hasNext ? reign.Before : reign.Open;

        // The first requests of a leader may be refused by the network, so its first round counts from its election.
        bool isEarly = round is not null && now - (round.IsFirst ? reign.Since : round.Began) < intervalOf(server) / 2;
        foreach (AutopilotServerState one in state.Servers)
        {
            if (one.Server.Id != status.Self && WhyWrong(one, reign.State, round, isEarly, status) is { } why)
            {
                throw Wrong(server, $"has ended a round of stats {why}");
            }
        }

        HasJudged = HasJudged == true || round is not null;
        (reign.State, reign.Before, reign.Open) = (state, null, hasNext ? reign.Open : null);
    }

    private string? WhyWrong(AutopilotServerState one, AutopilotState? before, Round? round, bool isEarly, in RaftStatus status)
    {
        (ServerId id, ServerStats stats) = (one.Server.Id, one.Stats);
        Question? question = round?.Asked.GetValueOrDefault(id);
        bool isFresh = question?.Answers.Contains(stats) == true;
        if (!isFresh && stats != default && stats != before?.Find(id)?.Stats)
        {
            return $"with an answer of {id} to another round";
        }

        if (question is null || round!.HasOtherMembers)
        {
            return null;
        }

        // The first round asks again until a server has heard of this leader, and gives up the earlier answers.
        if (isEarly && (!isFresh || (round.IsFirst && (stats.LastTerm < status.Term || stats.LastContact < Duration.Zero))))
        {
            return $"without waiting for {id}";
        }

        return !isFresh && question.IsAnswered && !round.IsFirst && status.Configuration.TryFind(id, out ConfiguredServer listed)
            && listed.Address == question.Address && !contacts.HasMoved(listed)
            ? $"without the answer that {id} gave in time"
            : null;
    }

    private Round Begin(int server, Reign reign, ulong number)
    {
        MonoTime now = contacts.Look(server).Now;
        if (number <= reign.LastNumber)
        {
            throw Wrong(server, $"begins round {number} of stats after round {reign.LastNumber}");
        }

        // A late round may be followed by the next one at once, but not by two.
        if (reign.Beginnings.LastButOne is { } earlier && now - earlier <= intervalOf(server))
        {
            throw Wrong(server, "begins three rounds of stats within one interval");
        }

        (reign.LastNumber, reign.Beginnings, reign.Before) = (number, (reign.Beginnings.Last, now), reign.Open);
        return reign.Open = new(number, now, reign.State is null);
    }

    private ViolationException Wrong(int server, string what) => new(Name, $"the autopilot of server {server} {what}");

    // The rounds of one term.
    private sealed record Reign(MonoTime Since)
    {
        public ulong LastNumber { get; set; }

        public (MonoTime? LastButOne, MonoTime? Last) Beginnings { get; set; }

        public Round? Open { get; set; }

        // The round that was open when the latest one began. Its state follows at the end of that step.
        public Round? Before { get; set; }

        public AutopilotState? State { get; set; }
    }

    private sealed record Round(ulong Number, MonoTime Began, bool IsFirst)
    {
        public SortedDictionary<ServerId, Question> Asked { get; } = [];

        public bool HasOtherMembers { get; set; }
    }

    private sealed record Question(DiskId Disk, ServerAddress Address)
    {
        // All answers under the id of the server, even those of a copy.
        public List<ServerStats> Answers { get; } = [];

        public bool IsAnswered { get; set; }
    }
}
