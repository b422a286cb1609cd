using RaftSim.Server;

namespace RaftSim.Wire;

/// <summary>Converts the queries and reports of a stop check to and from their generated classes.</summary>
internal static class AvailabilityMap
{
    public static Proto.AvailabilityQuery To(AvailabilityQuery query)
    {
        Proto.AvailabilityQuery result = new()
        {
            SentAt = query.SentAt.Nanos, ProbesDisk = query.ProbesDisk, ChosenForTerm = query.ChosenForTerm.Value,
        };
        UpgradeMap.Add(result.Peers, query.Peers);
        UpgradeMap.Add(result.TrialPeers, query.TrialPeers);
        UpgradeMap.Add(result.IdentityPeers, query.IdentityPeers);
        UpgradeMap.Add(result.Reserved, query.Reserved);
        return result;
    }

    public static AvailabilityQuery From(Proto.AvailabilityQuery query) => new(new MonoTime(query.SentAt))
    {
        ProbesDisk = query.ProbesDisk, Peers = UpgradeMap.Ids(query.Peers), Reserved = UpgradeMap.Ids(query.Reserved),
        ChosenForTerm = new(query.ChosenForTerm), TrialPeers = UpgradeMap.Ids(query.TrialPeers),
        IdentityPeers = UpgradeMap.Ids(query.IdentityPeers),
    };

    public static Proto.AvailabilityReport To(AvailabilityReport report)
    {
        Proto.AvailabilityReport result = new()
        {
            QuerySentAt = report.QuerySentAt.Nanos,
            Durable = report.Durable.Value,
            Sync = report.Sync is { } sync ? To(sync) : null,
            RoundTrips = { report.RoundTrips.Select(To) },
            MakesTrials = report.Trials is not null,
            Trials = { (report.Trials ?? []).Select(To) },
            CertificateProblem = report.CertificateProblem,
        };
        UpgradeMap.Add(result.Stopping, report.Stopping);
        return result;
    }

    public static AvailabilityReport From(Proto.AvailabilityReport report)
    {
        WireStrings.CheckCount(report.RoundTrips.Count, "round trips");
        WireStrings.CheckCount(report.Trials.Count, "trial connections");
        return new(new(report.QuerySentAt), new(report.Durable))
        {
            Stopping = UpgradeMap.Ids(report.Stopping),
            Sync = report.Sync is { } sync ? From(sync) : null,
            RoundTrips = [.. report.RoundTrips.Select(From)],
            Trials = report.MakesTrials ? [.. report.Trials.Select(From)] : null,
            CertificateProblem = report.CertificateProblem,
        };
    }

    public static Proto.TrialResult To(TrialResult trial) => new()
    {
        Peer = trial.Peer.ToString(), Age = trial.Age.Nanos, Failure = trial.Failure, ChecksIdentity = trial.ChecksIdentity,
    };

    public static TrialResult From(Proto.TrialResult trial) => trial.Age >= 0
        ? new(WireStrings.Id(trial.Peer), new(trial.Age), trial.Failure) { ChecksIdentity = trial.ChecksIdentity }
        : throw new WireFormatException("the age of a trial connection is negative");

    private static Proto.PeerRoundTrip To(PeerRoundTrip trip) => new() { Peer = trip.Peer.ToString(), Sample = To(trip.Sample) };

    private static PeerRoundTrip From(Proto.PeerRoundTrip trip) => new(WireStrings.Id(trip.Peer), From(trip.Sample));

    private static Proto.LatencySample To(LatencySample sample) =>
        new() { Age = sample.Age.Nanos, Latency = sample.Latency.Nanos };

    private static LatencySample From(Proto.LatencySample? sample) => sample is { Age: >= 0, Latency: >= 0 }
        ? new(new(sample.Age), new(sample.Latency))
        : throw new WireFormatException("a latency sample is missing or negative");
}
