namespace RaftSim.Server;

/// <summary>
/// Decides whether a server that names another leader to a sole voter is in a second cluster. It must keep doing so for the
/// failure timeout, because after a pause a server still names its former leader.
/// </summary>
internal sealed class OtherLeaderReports(ThisServer self)
{
    private readonly SortedDictionary<ServerId, (MonoTime First, MonoTime Latest)> _reports = [];

    /// <summary>Records a response to an inquiry, and returns whether it shows a second cluster.</summary>
    public bool Confirm(ServerId responder, bool namesOtherLeader)
    {
        RemoveExpired();
        if (!namesOtherLeader)
        {
            _reports.Remove(responder);
            return false;
        }

        MonoTime first = _reports.TryGetValue(responder, out (MonoTime First, MonoTime) known) ? known.First : self.HandledAt;
        _reports[responder] = (first, self.HandledAt);
        return IsOlderThanTimeout(first);
    }

    private void RemoveExpired()
    {
        foreach (ServerId server in _reports.Keys.Where(server => IsOlderThanTimeout(_reports[server].Latest)).ToArray())
        {
            _reports.Remove(server);
        }
    }

    private bool IsOlderThanTimeout(MonoTime time) => self.Listening.Elapsed(time, self.HandledAt) > self.Options.FailureTimeout;
}
