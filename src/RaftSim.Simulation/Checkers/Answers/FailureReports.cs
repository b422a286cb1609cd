using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks the events in which a leader marks a server as failed, or says that it responds again. In each term they alternate and
/// begin with a failure. Each has its cause, and a failure is reported before the leader next asks for stats.
/// </summary>
internal sealed class FailureReports(SimWorld world, PerServer<Voices> voices) : IChecker
{
    private readonly Lookup<(int Server, Term Term, ServerId Subject), bool> _marked = new();

    /// <inheritdoc/>
    public string Name => MemberReports.Rule;

    /// <inheritdoc/>
    public void Raised(int server, in ServerEvent raised)
    {
        if (raised.Code is not { Action: EventAction.Contact, Reason: ReasonCode.Silent or ReasonCode.None })
        {
            return;
        }

        (SimServer leader, Voices heard) = (world.At(server), voices[server]);
        MonoTime now = leader.TimeAt(world.Timeline.Now);
        MonoTime recent = now + (leader.Options.FailureTimeout * -1);
        bool hasFailed = raised.Code.Phase == EventPhase.Failed;
        bool isTrue = hasFailed
            ? _marked.Add((server, raised.Term, raised.Subject), true) && heard.Leads.Since < recent
                && leader.Node!.Raft!.Status.Configuration.TryFind(raised.Subject, out ConfiguredServer member)
                && !(heard.IsAlone(member.Id) && heard.AnsweredAt(member, now) >= recent)
            : _marked.Remove((server, raised.Term, raised.Subject)) && heard.IsHeardSince(raised.Subject, recent);
        if (!isTrue)
        {
            throw new ViolationException(Name, $"server {server} reports what is not true, or not new: {raised.Text}");
        }
    }

    /// <summary>Requires that a leader has reported the receiver of a request for stats, if that has long been silent.</summary>
    public void Asks(SimServer leader, ServerId follower)
    {
        Voices heard = voices[leader.Number];
        MonoTime due = leader.TimeAt(world.Timeline.Now)
            + ((leader.Options.FailureTimeout + leader.Options.AutopilotStateInterval) * -1);
        if (heard.Leads.Since < due && !heard.IsHeardSince(follower, due) && heard.Leads.Term == leader.Node!.Raft!.Status.Term
            && !_marked.Contains((leader.Number, heard.Leads.Term, follower)))
        {
            throw new ViolationException(Name, $"server {leader.Number} does not report that {follower} has failed");
        }
    }
}
