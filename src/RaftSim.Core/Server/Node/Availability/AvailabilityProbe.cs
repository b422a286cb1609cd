using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Sends and serves the stats requests of round 0, which find out what servers can do at this moment. Autopilot cannot tell: it
/// reports a stopped server as healthy until the failure timeout. Servers of every release respond to such a request from any
/// member, so this needs no support from the leader, which is the last to be upgraded.
/// </summary>
internal sealed class AvailabilityProbe(
    ThisServer self, MemberDirectory members, ServerOutbox outbox, DurableLog log, Shutdown shutdown, StatusReports reports)
{
    // In election timeouts. A check takes two round trips and a sync, and new connections may be needed. It waits longer for a
    // state machine, which is always behind under load.
    private const int ResponseTimeouts = 2;
    private const int ApplyTimeouts = 5;

    // A waiting request is continued only every 50 ms.
    private static readonly Duration _timeoutMin = Duration.Milliseconds(200);

    public StopReservations Reservations { get; } = new();

    /// <inheritdoc cref="Shutdown.IsAnnounced"/>
    public bool IsStopping => shutdown.IsAnnounced;

    private Duration Timeout => self.Options.ElectionTimeout > _timeoutMin ? self.Options.ElectionTimeout : _timeoutMin;

    /// <summary>Sends a query to a server, which may be this one.</summary>
    public void Send(ServerId server, AvailabilityQuery query)
    {
        if (server == self.Id)
        {
            StartMeasurements(query, query.SentAt);
        }
        else
        {
            StatsRequest request = new(0) { Availability = query with { Reserved = [.. Reservations.LocalAt(query.SentAt)] } };
            outbox.SendTo(server, Lane.Datagram, ServerMessage.Of(request));
        }
    }

    /// <summary>Responds to a request of round 0.</summary>
    public void Respond(in Envelope envelope, StatsRequest request, MonoTime now)
    {
        if (request.Availability is { } query)
        {
            Reservations.RecordRemote(envelope.From, query.Reserved, now);
            StartMeasurements(query, now);
        }

        outbox.Respond(envelope, Lane.Datagram, ServerMessage.Of(Describe(request, now)));
    }

    /// <summary>Records a server's failed trial, and its response unless that to a later query has overtaken it.</summary>
    public void Record(in Envelope envelope, StatsReply reply, MonoTime now)
    {
        Member sender = members.SenderOf(envelope)!;
        sender.FailedTrial = reply.FailedTrial is { } trial ? (trial, now) : null;

        // A later time than now is from a query of an earlier incarnation.
        if (reply is { Round: 0, Availability.QuerySentAt: var sentAt } && sentAt <= now
            && sentAt > (sender.LatestProbe?.SentAt ?? default))
        {
            sender.LatestProbe = new(reply, sentAt, now);
        }
    }

    /// <summary>Evaluates the responses to the queries of a check that began at a time, with that commit index.</summary>
    public ClusterAvailability Observe(
        (ServerId Id, Suffrage Suffrage)[] configured, LogIndex commit, AutopilotState? health, MonoTime startedAt, MonoTime now)
    {
        SortedDictionary<ServerId, ProbeResponse> responses = [];
        SortedSet<ServerId> stopping = Reservations.AllAt(now);
        foreach ((ServerId id, _) in configured)
        {
            // A server that stops during the check no longer counts. This is real time, because it relies on a response.
            if (LatestResponseOf(id, now) is { } response && response.SentAt >= startedAt && now - response.SentAt <= Timeout)
            {
                responses[id] = response;
                stopping.UnionWith(response.Reply.Availability?.Stopping ?? []);
            }
        }

        SortedDictionary<ServerId, ServerAvailability> servers = [];
        foreach ((ServerId id, _) in configured)
        {
            servers[id] = new(responses.GetValueOrDefault(id), startedAt, commit, Timeout)
            {
                IsStopping = stopping.Contains(id),
                IsHealthy = health?.Find(id) is { Health.Healthy: true },
            };
        }

        ServerId[] voters = [.. from server in configured where server.Suffrage == Suffrage.Voter select server.Id];
        return new(servers, voters, self.Options.ElectionTimeout);
    }

    /// <summary>Whether a check has waited long enough for what is still missing.</summary>
    public bool HasExpired(ClusterAvailability servers, MonoTime startedAt, MonoTime now) =>
        self.Listening.Elapsed(startedAt, now) >= Timeout * (servers.IsAnyApplying ? ApplyTimeouts : ResponseTimeouts);

    /// <summary>Returns the latest response of a server, which may be this one.</summary>
    public ProbeResponse? LatestResponseOf(ServerId id, MonoTime now)
    {
        // Neither a successor with another data directory nor a clone at another address responds in a member's place.
        if (!self.Raft.Configuration.TryFind(id, out ConfiguredServer server))
        {
            return null;
        }

        if (id != self.Id)
        {
            return members.Table.Find(id, server.Disk, members.AddressOf(server))?.LatestProbe;
        }

        return server.Disk == self.Disk && !self.Raft.IsDisplaced ? new(Describe(new StatsRequest(0), now), now, now) : null;
    }

    private void StartMeasurements(AvailabilityQuery query, MonoTime now)
    {
        if (query.ProbesDisk)
        {
            log.ProbeDisk(now);
        }

        reports.Trials.Start(query, now);
        foreach (ServerId peer in OtherVoters().Where(query.Peers.Contains))
        {
            Send(peer, new AvailabilityQuery(now));
        }
    }

    private StatsReply Describe(StatsRequest request, MonoTime now)
    {
        SortedSet<ServerId> stopping = Reservations.AllAt(now);
        if (IsStopping)
        {
            stopping.Add(self.Id);
        }

        List<PeerRoundTrip> roundTrips = [];
        foreach (ServerId peer in OtherVoters())
        {
            if (LatestResponseOf(peer, now) is { } response)
            {
                roundTrips.Add(new(peer, new(now - response.SentAt, response.ReceivedAt - response.SentAt)));
            }
        }

        AvailabilityReport report = new(request.Availability?.SentAt ?? default, self.Raft.Status.DurableIndex)
        {
            Stopping = [.. stopping], Sync = log.LatestProbe(now), RoundTrips = roundTrips, Trials = reports.Trials.Report(now),
            CertificateProblem = self.Options.FindCertificateProblem?.Invoke() ?? "",
        };
        return reports.DescribeStats(request, now) with { Availability = report };
    }

    private IEnumerable<ServerId> OtherVoters() =>
        from server in self.Raft.Configuration.Servers.ToArray()
        where server.Suffrage == Suffrage.Voter && server.Id != self.Id
        select server.Id;
}
