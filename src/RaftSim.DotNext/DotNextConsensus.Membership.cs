using RaftSim.Raft;

namespace RaftSim.DotNext;

// The configuration lists the intended servers with their ids and data folders, and is an entry of the log. DotNext
// knows its members only by name, so the leader adds and removes members until they match the configuration. A new
// server is listed without a vote until it is a member, so the configuration never promises more than the cluster can survive.
internal sealed partial class DotNextConsensus
{
    // The terms of the latest configurations, by index.
    private readonly SortedDictionary<LogIndex, Term> _configurationTerms = [];

    // The servers of all configurations so far, by name. One that has left still counts until DotNext has removed it.
    private readonly Dictionary<string, ConfiguredServer> _named = new(StringComparer.Ordinal);
    private NamedConfiguration _settled = NamedConfiguration.Empty;
    private LogIndex _settledIndex;

    // The name of this server in the latest configuration that has it.
    private string? _name;

    /// <inheritdoc/>
    public Configuration Configuration => _leadership?.Latest?.Configuration ?? _settled.Configuration;

    /// <inheritdoc/>
    public LogIndex ConfigurationIndex => _leadership?.Latest?.Index ?? _settledIndex;

    /// <inheritdoc/>
    public Configuration SettledConfiguration => _settled.Configuration;

    private bool IsAllVoting => _settled.Configuration.VoterCount == _settled.Servers.Count;

    /// <inheritdoc/>
    public ProposeOutcome ChangeConfiguration(in ConfigurationChange change, MonoTime now)
    {
        if (!MayPropose(out ProposeOutcome rejected))
        {
            return rejected;
        }

        if (!HasCommittedThisTerm)
        {
            return new(ProposeResult.NoCommitThisTerm, default, Term, change.Server);
        }

        if (_leadership!.Appended > _settledIndex || !IsReconciled(_node!, change))
        {
            return new(ProposeResult.ChangePending, default, Term, change.Server);
        }

        LogIndex at = LastIndex.Next;
        ProposeResult result = ConfigurationRules.Apply(Configuration, change, at, out Configuration changed);
        if (change.Kind == ConfigurationChangeKind.Demote)
        {
            result = ProposeResult.NotSupported;
        }

        if (result != ProposeResult.Accepted)
        {
            return new(result, default, Term, change.Server);
        }

        LogIndex index = AppendConfiguration(changed);
        if (index == LogIndex.Zero)
        {
            return new(ProposeResult.NotLeader, default, Term, Leader);
        }

        _leadership.Latest = (index, changed);
        return new(ProposeResult.Accepted, index, Term, default);
    }

    /// <inheritdoc/>
    public bool IsOfTerm(LogIndex index, Term term) =>
        !_configurationTerms.TryGetValue(index, out Term found) ? index <= _snapshot.Index : found == term;

    /// <inheritdoc/>
    public IReadOnlyList<ProgressStatus> GetProgress()
    {
        List<ProgressStatus> all = [];
        foreach (ConfiguredServer server in Leads ? Configuration.Servers : [])
        {
            if (ContactOf(server) is { } contact)
            {
                LogIndex match = new((ulong)contact.Match);
                all.Add(new(server.Id, ProgressState.Replicate, match, match.Next, contact.AnsweredAt));
            }
        }

        return all;
    }

    private static Configuration AllVoting(Configuration configuration) =>
        new([.. configuration.Servers.ToArray().Select(static server => server with { Suffrage = Suffrage.Voter })])
        {
            Upgrade = configuration.Upgrade,
            Absent = configuration.Absent,
            GivenUp = configuration.GivenUp,
        };

    private MemberContact? ContactOf(in ConfiguredServer server) =>
        server.Id != _start.Id && _settled.NameOf(server.Disk) is { } name ? _node!.ContactOf(name) : null;

    private LogIndex AppendConfiguration(Configuration next) =>
        _leadership!.Appended = Append(EntryKind.Configuration, _settled.Next(next).Payload);

    private void Adopt(LogIndex index, Term term, ReadOnlyMemory<byte> payload)
    {
        _settled = NamedConfiguration.Decode(payload);
        _settledIndex = index;
        _name = _settled.NameOf(_start.Disk) ?? _name;
        foreach ((string name, ConfiguredServer server) in _settled.Servers)
        {
            _named[name] = server;
        }

        if (_leadership?.Latest?.Index <= index)
        {
            _leadership.Latest = null;
        }

        _configurationTerms[index] = term;
        if (_configurationTerms.Count > 64)
        {
            _configurationTerms.Remove(_configurationTerms.Keys.First());
        }
    }

    // The server decides from which address a configured server counts, by the same rules as with the built-in engine.
    private void PublishRoutes(DotNextNode node)
    {
        List<Route> routes = [];
        foreach (string name in _settled.Names.Union(node.MemberNames, StringComparer.Ordinal))
        {
            if (_named.TryGetValue(name, out ConfiguredServer server))
            {
                bool isConfigured = Configuration.TryFind(server.Id, out ConfiguredServer current) && current.Disk == server.Disk;
                routes.Add(new(name, server.Disk, isConfigured ? _start.AddressOf(server.Id) : server.Address));
            }
        }

        bool hasMoved = _name is not null && !_named[_name].Address.IsSameAs(_services.Address);
        node.Connections.Routes = new(routes, hasMoved ? _services.Address : default);
    }

    // A server that failed before DotNext added it as a member can still be removed.
    private bool IsReconciled(DotNextNode node, in ConfigurationChange change) => NextStep(node) is { } step
        ? step.Adds && change.Kind == ConfigurationChangeKind.Remove && _settled.Find(step.Name).Id == change.Server
        : IsAllVoting;

    // Removals come first: a server with an emptied folder comes back at the same address, and must not count as its
    // former self.
    private (string Name, bool Adds)? NextStep(DotNextNode node)
    {
        IReadOnlyList<string> members = node.MemberNames;
        if (members.Except(_settled.Names, StringComparer.Ordinal).FirstOrDefault() is { } gone)
        {
            return (gone, false);
        }

        return _settled.Names.Except(members, StringComparer.Ordinal).FirstOrDefault() is { } added ? (added, true) : null;
    }

    private void Reconcile(DotNextNode node)
    {
        // Before an entry of its term, the leader may not have seen the latest configuration.
        if (_leadership is not { HasCommitted: true } leadership || leadership.Appended > _settledIndex
            || !leadership.MayChange(_now))
        {
            return;
        }

        if (_settledIndex == _firstIndex || (!IsAllVoting && NextStep(node) is null))
        {
            // A server that stores this entry also learns that the change of the members before it is committed.
            AppendConfiguration(AllVoting(_settled.Configuration));
        }
        else if (node.Members.Version == MemberFile.First)
        {
            leadership.Begin(node.RecordMembersAsync(), _now);
        }
        else if (NextStep(node) is var (name, adds) && (!adds || leadership.Answered.Contains(_settled.Find(name).Disk)))
        {
            leadership.Begin(adds ? node.AddAsync(name) : RemoveAsync(node, name), _now);
        }
    }

    // Only another leader can remove this server.
    private Task<bool> RemoveAsync(DotNextNode node, string name) => string.Equals(name, node.Name, StringComparison.Ordinal)
        ? Task.FromResult(TransferLeadership(null, _now).IsAccepted)
        : node.RemoveAsync(name);
}
