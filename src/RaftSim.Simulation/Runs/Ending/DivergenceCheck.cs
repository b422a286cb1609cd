using RaftSim.Autopilot;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Ending;

/// <summary>
/// Injects state divergence into one or two servers, in a busy or an idle cluster. Within a minute, exactly the servers whose
/// state does not match a majority of the voters must be reported, by the leader and by each of them. A server that a majority
/// contradicts must then refuse commands, and every other one must serve them. All of that must end when the states converge
/// again.
/// </summary>
internal sealed class DivergenceCheck(World world, Checksums checksums, Prng random) : ServiceCheck(world), IChecker
{
    // The servers whose latest report is that their state has diverged.
    private readonly SortedSet<int> _reportingServers = [];

    // The servers whose state has differed from a majority's. A promotion or a demotion can turn that into a tie.
    private readonly SortedSet<int> _outvotedServers = [];

    /// <inheritdoc/>
    public override string Name => "checksums";

    private Duration Bound => World.Delays.DivergenceReport;

    /// <inheritdoc/>
    public void Raised(int server, in ServerEvent raised)
    {
        if (raised.Code is { Action: EventAction.CompareState, Reason: ReasonCode.StateDiffers })
        {
            _reportingServers.Add(server);
        }
        else if (raised.Code.Action == EventAction.CompareState && !_reportingServers.Remove(server))
        {
            throw new ViolationException(Name, $"server {server} withdraws a report that it has not made: {raised.Text}");
        }
    }

    protected override void Run(int leader)
    {
        ulong injections = 1 + random.Below(2);
        for (ulong i = 0; i < injections; i++)
        {
            int server = Members[random.Below((ulong)Members.Length)];
            World.MarkDiverged(server);
            ServicesOf(server).InjectedDivergence = 1 + random.Below(2);
        }

        bool isBusy = random.Chance(1, 2);
        Retry(leader, NewCommand, static reply => reply is CommandReply or ErrorReply { Reason: ReasonCode.Unavailable });
        RequireReports(isBusy, "some states diverged");

        // Diverged results stay in the checksum until the state is replaced.
        if (ServicesOf(leader).Has(TallyFeatures.Checksum))
        {
            Array.ForEach(Members, server => ServicesOf(server).InjectedDivergence = 0);
            RequireReports(isBusy, "the states became equal again");
        }
    }

    private void RequireReports(bool isBusy, string since)
    {
        Duration end = World.Now + Bound;
        while (!HaveResultsSpread() && FirstReportError() is { } error)
        {
            Require(World.Now < end, $"{Bound} after {since}, {error}");
            RecordOutvotedServers();
            if (isBusy)
            {
                World.Request(Members[0], NewCommand());
            }

            World.RunFor(Duration.Milliseconds(500));
        }

        foreach (int server in Members)
        {
            Retry(server, NewCommand, reply => World.Node(server).Divergence is { IsInMinority: true, IsVersionSkew: false }
                ? reply is ErrorReply { Reason: ReasonCode.Unavailable }
                : reply is CommandReply);
        }
    }

    // A snapshot passes the diverged results on. Without a checksum of the state, they decide, so the majority is not known here.
    private bool HaveResultsSpread() => Array.Exists(Members, server => checksums.IsSuspect(server)
        && ServicesOf(server).InjectedDivergence == 0 && !ServicesOf(server).Has(TallyFeatures.Checksum));

    private string? FirstReportError() => Members.Select(ReportError).OfType<string>().FirstOrDefault();

    private void RecordOutvotedServers()
    {
        if (World.Leader is int leader && VotesOf(leader) is var votes && Array.Exists(votes, vote => HasMajority(votes, vote)))
        {
            _outvotedServers.UnionWith(Members.Where(server => !HasMajority(votes, ServicesOf(server).InjectedDivergence)));
        }
    }

    private ulong[] VotesOf(int leader) =>
    [
        .. Members.Where(one => World.Status(leader).Configuration.IsVoter(World.Status(one).Self))
            .Select(one => ServicesOf(one).InjectedDivergence),
    ];

    private static bool HasMajority(ulong[] votes, ulong variant) =>
        votes.Count(vote => vote == variant) >= ReferenceRules.Majority(votes.Length);

    private string? ReportError(int server)
    {
        if (World.Leader is not int leader
            || World.Node(leader).AutopilotState?.Find(World.Status(server).Self) is not { } observed)
        {
            return $"no leader has evaluated server {server}";
        }

        ulong[] votes = VotesOf(leader);
        bool diverges = !HasMajority(votes, ServicesOf(server).InjectedDivergence);
        bool isTie = !Array.Exists(votes, vote => HasMajority(votes, vote));
        Divergence reported = observed.Stats.Divergence;
        bool isReported = reported.Index > LogIndex.Zero;
        bool warns = _reportingServers.Contains(server);
        bool isAccurate = diverges ? isReported && warns && !observed.Health.Healthy : !isReported && !warns;

        // A server may have been compared before a second one diverged, or before the voters changed. The tie then does not
        // replace that verdict.
        bool isOneOfTwo = ServicesOf(server).InjectedDivergence != 0
            && Members.Count(one => ServicesOf(one).InjectedDivergence != 0) > 1;
        bool mayPrecedeTie = isTie && (isOneOfTwo || _outvotedServers.Contains(server));
        if (isAccurate && (reported.IsTie == isTie || mayPrecedeTie))
        {
            return null;
        }

        return $"server {server} {(diverges ? "diverges" : "is correct")} and {(isTie ? "no" : "a")} state has a majority, but "
            + $"its leader finds {reported}, and it {(warns ? "warns" : "does not warn")}";
    }
}
