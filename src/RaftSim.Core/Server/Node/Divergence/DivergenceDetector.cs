using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Runs on the leader and compares state checksums across servers. The leader's checksum has no extra weight. A server is
/// reported as divergent only when at least half of the voters disagree with it. So a voter that is slow or down never causes a
/// report about another one.
/// </summary>
internal sealed class DivergenceDetector
{
    private readonly SortedDictionary<ServerId, ServerSamples> _samples = [];

    /// <summary>Records the latest samples of a server, and its <see cref="IStateMachine.CodeVersion"/>.</summary>
    public void Record(ServerId server, IReadOnlyList<ChecksumSample> samples, int version = 0) =>
        _samples[server] = new(samples, version);

    /// <summary>Returns the samples of the members that have sent any in this term.</summary>
    public List<ServerSamples> SamplesIn(Configuration configuration) =>
        [.. _samples.Where(one => configuration.Contains(one.Key)).Select(static one => one.Value)];

    /// <summary>Removes all samples, because the term has ended.</summary>
    public void Clear() => _samples.Clear();

    /// <summary>Evaluates the newest sample of a server that allows a verdict, or returns <see langword="null"/>.</summary>
    /// <param name="server">The server.</param>
    /// <param name="configuration">The configuration, whose voters decide.</param>
    /// <param name="reportedAt">The index of the server's report, or 0. Equal results may not prove a repair.</param>
    /// <param name="common">The common <c>CodeVersion</c> that the log has recorded.</param>
    public ChecksumVerdict? Evaluate(
        ServerId server, Configuration configuration, LogIndex reportedAt = default, CommonCodeVersion common = default)
    {
        if (_samples.Count > configuration.Servers.Length)
        {
            _samples.Keys.Where(id => !configuration.Contains(id)).ToList().ForEach(id => _samples.Remove(id));
        }

        // An agreement must cover the last known difference, which may precede a restart of the running checksum.
        bool isReported = reportedAt > LogIndex.Zero;
        LogIndex? differsAt = isReported
            ? reportedAt
            : SamplesOf(server).FirstOrDefault(sample => IsContradicted(sample, configuration))?.Index;
        foreach (ChecksumSample sample in SamplesOf(server))
        {
            List<ChecksumSample> votes = VotesAt(sample.Index, configuration);
            if (HasMajority(sample, isReported ? votes.FindAll(sample.IsFullyComparable) : votes, configuration.VoterCount)
                && (differsAt is not { } index || sample.Covers(index)))
            {
                return new(sample, default);
            }

            if (IsContradicted(sample, configuration))
            {
                return Explain(server, sample, configuration, common);
            }
        }

        return null;
    }

    private bool IsContradicted(ChecksumSample sample, Configuration configuration) =>
        VotesAt(sample.Index, configuration).Count(vote => vote.AgreesWith(sample) == false) * 2 >= configuration.VoterCount;

    private ChecksumVerdict? Explain(
        ServerId server, ChecksumSample sample, Configuration configuration, CommonCodeVersion common)
    {
        List<ChecksumSample> votes = VotesAt(sample.Index, configuration);
        int? other = DisagreeingVersion(server, sample, configuration);
        if (other is null && !votes.Exists(vote => vote.HasComparableState(sample) && vote.AgreesWith(sample) == false))
        {
            other = OtherVersionInUse(server, configuration, common.Current, common.At(sample.Index))
                ?? RolledBackVersion(sample, votes, _samples[server].Version);
            if (other is null && HasAnyRestartedAfter(sample.Index))
            {
                return null;
            }
        }

        bool isTie = !votes.Exists(vote => HasMajority(vote, votes, configuration.VoterCount));
        int own = other is null ? 0 : _samples[server].Version;
        return new(sample, new Divergence(sample.Index, isTie) { LocalVersion = own, OtherVersion = other ?? 0 });
    }

    private static bool HasMajority(ChecksumSample sample, List<ChecksumSample> votes, int voters) =>
        votes.Count(vote => vote.AgreesWith(sample) == true) * 2 > voters;

    // Returns the version of a server that disagrees with this one, unless one of its own version does.
    private int? DisagreeingVersion(ServerId server, ChecksumSample sample, Configuration configuration)
    {
        int own = _samples[server].Version;
        int[] others = [.. configuration.Servers.ToArray().Where(Disagrees).Select(other => _samples[other.Id].Version)];
        return others is [] || others.Contains(own) ? null : others[0];

        bool Disagrees(ConfiguredServer other) =>
            SamplesOf(other.Id).Any(vote => vote.Index == sample.Index && vote.AgreesWith(sample) == false);
    }

    // Until an upgrade has ended, a server's running checksum may include the results of any version, through a snapshot.
    private int? OtherVersionInUse(ServerId server, Configuration configuration, params int[] common) => _samples
        .Where(one => configuration.Contains(one.Key)).Select(static one => one.Value.Version).Concat(common).Cast<int?>()
        .FirstOrDefault(version => version != _samples[server].Version);

    // Returns a later version that has computed a part of this checksum, or of each one that disagrees with it.
    private static int? RolledBackVersion(ChecksumSample sample, List<ChecksumSample> votes, int version)
    {
        int? ofOthers = votes.Where(vote => vote.AgreesWith(sample) == false)
            .Min(static vote => (int?)vote.Results.HighestVersion);
        int later = Math.Max(sample.Results.HighestVersion, ofOthers ?? 0);
        return later > version ? later : null;
    }

    // A leader that has started from a snapshot knows of a change of the common version only from the samples.
    private bool HasAnyRestartedAfter(LogIndex index) =>
        _samples.Values.Any(server => server.Latest.Any(sample => sample.Results.Since > index));

    private IReadOnlyList<ChecksumSample> SamplesOf(ServerId server) => _samples.GetValueOrDefault(server).Latest ?? [];

    private List<ChecksumSample> VotesAt(LogIndex index, Configuration configuration)
    {
        List<ChecksumSample> votes = [];
        foreach (ConfiguredServer server in configuration.Servers)
        {
            if (server.Suffrage == Suffrage.Voter
                && SamplesOf(server.Id).FirstOrDefault(sample => sample.Index == index) is { } vote)
            {
                votes.Add(vote);
            }
        }

        return votes;
    }
}
