using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that an upgrade or a move within zones never lowers the number of servers that the cluster can lose below the
/// smaller of its values before and after. When a vote is taken, there are at least as many healthy voters beyond the
/// quorum as there were before, or as there will be when all is done. Source: docs/AUTOPILOT.md, "Upgrade migration".
/// </summary>
/// <param name="settings">The history of the autopilot settings.</param>
/// <param name="contacts">Provides the state of a leader's autopilot.</param>
internal sealed class ToleranceKept(SettingsHistory settings, Contacts contacts) : IChecker
{
    private readonly AutopilotActs _acts = new(contacts);

    /// <inheritdoc/>
    public string Name => "tolerance-kept";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Raised(int server, in ServerEvent raised) => _acts.Raised(server, raised);

    /// <inheritdoc/>
    public void Stopped(int server) => _acts.Stopped(server);

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        if (_acts.Take(observation, out ConfiguredServer subject) != AutopilotAct.Demotion
            || contacts.StateOf(observation.Server) is not { } state)
        {
            return;
        }

        Require(observation, subject, state);
    }

    private void Require(in ServerObservation observation, ConfiguredServer subject, AutopilotState state)
    {
        HasJudged = true;
        Member[] members = [.. MembersOf(observation, state)];
        int before = ToleranceOf(observation.Before.Configuration, members);
        int now = ToleranceOf(observation.Now.Configuration, members);
        if (now >= before)
        {
            return;
        }

        IEnumerable<int> ends = settings.Between(observation.Before.Commit, observation.Now.Commit)
            .Select(config => new Prospect(members, config, subject.Id).Tolerance);
        if (ends.All(end => now < end))
        {
            throw new ViolationException(Name, $"the autopilot of server {observation.Server}, leader of term "
                + $"{observation.Now.Term}, demoted {subject.Id}: the failure tolerance was {before}, is now {now}, and will be "
                + $"{ends.Max()} after all planned changes");
        }
    }

    private static int ToleranceOf(Configuration configuration, Member[] members) => Math.Max(
        0, members.Count(member => member.IsHealthy && configuration.IsVoter(member.Id)) - Rulebook.Majority(configuration));

    // Returns the members as the leader knows them. A server that has just restarted with a newer version still counts
    // with its old one. The properties of a server that the leader has not heard are unknown. A server that has fallen
    // silent since the last state is not healthy.
    private IEnumerable<Member> MembersOf(ServerObservation observation, AutopilotState state)
    {
        foreach (ConfiguredServer server in observation.Before.Configuration.Servers.ToArray())
        {
            AutopilotServerState? one = state.Find(server.Id);
            bool isAlive = contacts.IsAlive(observation.Server, observation.Now.Self, server);
            yield return new(
                server.Id,
                one is { Server: { Version.Length: > 0 } told } ? TrueServer.Of(told) : null,
                server.Suffrage == Suffrage.Voter,
                isAlive && one is { Health.Healthy: true },
                isAlive);
        }
    }

    private sealed record Member(ServerId Id, TrueServer? What, bool Votes, bool IsHealthy, bool IsAlive)
    {
        public bool IsDeadVoter => Votes && !IsHealthy;
    }

    // Predicts the votes after a migration, if all servers stay as healthy as they are.
    private sealed class Prospect(Member[] members, AutopilotConfig config, ServerId leaves)
    {
        // The smaller result of two possible ones: it is unknown whether an older server loses its vote within its zone
        // or to newer servers.
        public int Tolerance
        {
            get
            {
                // A server that has no vote and has not announced its properties gets no vote until it does.
                Member[] eligible =
                    [.. members.Where(static member => member.What is { } what ? !what.IsReplica : member.Votes)];
                Member[] targets = [.. eligible.Where(IsTarget)];
                bool isMigrating = !config.DisableUpgradeMigration && targets.Length < eligible.Length;
                if (!isMigrating)
                {
                    return Of(eligible, 0);
                }

                int within = Of(eligible.Where(member => member.Votes || !targets.Contains(member)), 0);
                int outside = eligible.Select(ZoneOf).Except(targets.Select(ZoneOf), StringComparer.Ordinal)
                    .Count(static zone => zone.Length > 0);
                bool isTarget = targets.Any(member => member.Id == leaves);
                return isTarget && !IsReplaceable([.. eligible.Except(targets).Where(static member => member.Votes)], targets)
                    ? within
                    : Math.Min(within, Of(targets, outside));
            }
        }

        // Whether there are enough healthy newer servers for the older voters, and one in each of their zones. Until then, a
        // newer server loses its vote only to another one of its zone.
        private bool IsReplaceable(Member[] old, Member[] targets)
        {
            Member[] able = [.. targets.Where(static member => member.IsHealthy)];
            SortedSet<string> covered = new(able.Select(ZoneOf), StringComparer.Ordinal) { "" };
            return able.Length >= old.Length && old.Select(ZoneOf).All(covered.Contains);
        }

        // Zones outside the pool are covered by the substitutes that they already have.
        private int Of(IEnumerable<Member> pool, int outside)
        {
            int healthy = 0;
            int surplus = 0;
            int staying = 0;
            int lost = 0;
            int spare = 0;
            foreach (IGrouping<string, Member> zone in pool.GroupBy(ZoneOf, StringComparer.Ordinal))
            {
                int able = zone.Count(static member => member.IsHealthy);
                int silent = zone.Count(static member => member.IsDeadVoter);
                if (zone.Key.Length == 0)
                {
                    healthy += able;
                    staying += silent;
                    continue;
                }

                healthy += Math.Min(able, 1);
                surplus += Math.Max(0, zone.Count(static member => member.IsHealthy && member.Votes) - 1);
                spare += Math.Max(0, able - 1);
                lost += able == 0 && (silent > 0 || zone.All(static member => !member.IsAlive)) ? 1 : 0;
                staying += able > 0
                    ? 0
                    : zone.Count(member => member.IsDeadVoter && (member.IsAlive || !config.CleanupDeadServers));
            }

            healthy += Math.Min(lost, spare) + Math.Min(outside, Math.Max(0, surplus - lost));
            int voters = healthy + staying + Kept(members.Count(static member => member.IsDeadVoter) - staying);
            return Math.Max(0, healthy - Rulebook.Majority(voters));
        }

        // Returns how many of the dead voters that are to lose their votes are protected by MinQuorum.
        private int Kept(int dead)
        {
            int spare = members.Count(static member => member.Votes) - (int)Math.Min(config.MinQuorum, int.MaxValue);
            return dead - Math.Clamp(spare, 0, dead);
        }

        private string ZoneOf(Member member) => member.What?.ZoneBy(config) ?? "";

        private bool IsTarget(Member member) => member.What is null || members.All(other => other.What is null
            || Rulebook.CompareVersions(other.What.VersionBy(config), member.What.VersionBy(config)) <= 0);
    }
}
