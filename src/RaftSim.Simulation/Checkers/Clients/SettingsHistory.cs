using System.Text;
using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Wire;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that the built-in state is linearizable, with the committed log as the witness. A reply to a write of the autopilot
/// settings matches what happened in the log (with check-and-set: that there was no other write in between). A write with an
/// unknown outcome takes effect at most once, and a rejected one never. Reads return the settings of a log index between
/// request and reply. Reads of the Raft configuration return one that was in a log, and none that is older than what clients
/// had already seen.
/// </summary>
internal sealed class SettingsHistory(CommitHistory history, LastObservedIndex observed) : IChecker
{
    // More entries than a leader appends in one step.
    private const ulong UnobservedMax = 1_000;

    private readonly Lookup<ServerRequest, LogIndex> _calls = new(ReferenceEqualityComparer.Instance);
    private readonly Lookup<(AutopilotConfig Config, ulong? Cas), Writes> _writes = new();
    private readonly List<(LogIndex Index, AutopilotConfig Config)> _versions = [];
    private readonly List<LogIndex> _configurations = [];
    private readonly Lookup<(LogIndex Index, ulong Servers), bool> _loggedConfigs = new();
    private readonly ReplyBuffer _replies = new();
    private readonly WireDecoder _decoder = new();

    // Where the logs of deposed leaders ended. What such a leader appended in the same step is truncated before it can be
    // observed.
    private readonly List<LogIndex> _deposed = [];
    private LogIndex _replayed;

    /// <summary>Decodes the configurations in logs.</summary>
    public ConfigurationCodec Codec { get; init; } = WireCodec.Configurations;

    /// <inheritdoc/>
    public string Name => "settings-history";

    /// <summary>Whether a server may show a configuration before it is in a log: DotNext's leader reserves its index.</summary>
    public bool ShowsUnlogged { get; init; }

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <summary>Returns the settings as of a committed index; <see langword="null"/> before the first ones.</summary>
    public AutopilotConfig? AsOf(LogIndex index)
    {
        int at = _versions.Count - 1;
        while (at >= 0 && _versions[at].Index > index)
        {
            at--;
        }

        return at >= 0 ? _versions[at].Config : null;
    }

    /// <summary>
    /// Returns the settings as of a committed index, and all that were written from there up to another one.
    /// </summary>
    public IEnumerable<AutopilotConfig> Between(LogIndex first, LogIndex last)
    {
        for (int i = _versions.Count - 1; i >= 0; i--)
        {
            if (_versions[i].Index <= last)
            {
                yield return _versions[i].Config;
            }

            if (_versions[i].Index <= first)
            {
                yield break;
            }
        }
    }

    /// <inheritdoc/>
    public void Requested(int server, ServerRequest request)
    {
        if (request is not (SetAutopilotConfigRequest or GetAutopilotConfigRequest or GetRaftConfigurationRequest))
        {
            return;
        }

        _calls.Add(request, observed.Last);
        if (request is SetAutopilotConfigRequest set)
        {
            WritesOf(set.Config, set.Cas).Calls++;
        }
    }

    /// <inheritdoc/>
    /// <remarks>
    /// A server replies in the step in which it learns that something is committed, but the commit is observed only
    /// after the step.
    /// </remarks>
    public void Replied(in ReplyObservation observation)
    {
        if (observation.Request is SetAutopilotConfigRequest or GetAutopilotConfigRequest or GetRaftConfigurationRequest)
        {
            _replies.Add(observation);
        }
    }

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        ReplicaLog log = observation.Log;
        if (observation.Before.Role == RaftRole.Leader && observation.Now.Role != RaftRole.Leader)
        {
            _deposed.Add(observation.Before.LastIndex);
        }

        for (LogIndex index = observation.ChangedFrom; index <= log.LastIndex; index = index.Next)
        {
            if (log.EntryAt(index) is { Kind: EntryKind.Configuration } entry)
            {
                _loggedConfigs.Add((index, Fingerprint(Codec.Decode(entry.Payload))), true);
            }
        }

        if (ShowsUnlogged && observation.Now.ConfigurationIndex > log.LastIndex)
        {
            _loggedConfigs.Add((observation.Now.ConfigurationIndex, Fingerprint(observation.Now.Configuration)), true);
        }

        while (_replayed < history.Last)
        {
            _replayed = _replayed.Next;
            Replay(history.EntryAt(_replayed));
        }

        CheckReply(observation.Server);
    }

    /// <inheritdoc/>
    public void Stopped(int server) => CheckReply(server);

    private void Replay(in LogEntry entry)
    {
        if (entry.Kind == EntryKind.Configuration)
        {
            _configurations.Add(entry.Index);
        }

        switch (entry.Kind == EntryKind.Command ? _decoder.DecodeCommand(entry.Payload) : null)
        {
            case InitializeAutopilotCommand first when _versions.Count == 0:
                _versions.Add((entry.Index, first.Config));
                break;
            case RestoreCommand restore when history.Restores.Replay(entry, restore)?.Settings is { } settings:
                _versions.Add((entry.Index, settings));
                break;
            case SetAutopilotCommand set:
                bool isApplied = set.Cas is null || (_versions.Count > 0 && _versions[^1].Index.Value == set.Cas);
                if (isApplied)
                {
                    _versions.Add((entry.Index, set.Config));
                }

                Writes writes = WritesOf(set.Config, set.Cas);
                writes.Logged.Add((entry.Index, isApplied));
                Require(writes, $"when index {entry.Index} was committed");
                break;
        }
    }

    private void CheckReply(int server)
    {
        while (_replies.TryTake(server, out ReplyObservation response))
        {
            CheckReply(response);
        }
    }

    private void CheckReply(in ReplyObservation response)
    {
        HasJudged = true;
        LogIndex lowerBound = _calls[response.Request];
        switch (response.Request, response.Reply)
        {
            case (SetAutopilotConfigRequest set, SetAutopilotConfigReply reply):
                CheckWrite(response.Server, WritesOf(set.Config, set.Cas), reply.Applied, lowerBound);
                break;
            case (SetAutopilotConfigRequest set, ErrorReply { Kind: not ServerErrorKind.OutcomeUnknown }):
                WritesOf(set.Config, set.Cas).Rejected++;
                Require(WritesOf(set.Config, set.Cas), $"when server {response.Server} refused it");
                break;
            case (GetAutopilotConfigRequest get, AutopilotConfigReply reply):
                CheckRead(response.Server, reply, get.Stale, lowerBound);
                break;
            case (GetAutopilotConfigRequest { Stale: false }, ErrorReply { Kind: ServerErrorKind.NotFound }):
                if (_versions.Count > 0 && _versions[0].Index <= lowerBound)
                {
                    throw new ViolationException(
                        Name, $"server {response.Server} replied that there are no settings, but {lowerBound} "
                        + "was already visible before the request");
                }

                break;
            case (GetRaftConfigurationRequest get, RaftConfigurationReply reply):
                CheckRead(response.Server, reply, get.Stale, lowerBound);
                break;
        }
    }

    // If several writes are equal, it is unknown which reply belongs to which. Taking the earliest match leaves the most
    // candidates for later replies.
    private void CheckWrite(int server, Writes writes, bool isApplied, LogIndex lowerBound)
    {
        int at = writes.Logged.FindIndex(done => done.Index > lowerBound && done.IsDone == isApplied);
        if (at < 0)
        {
            throw new ViolationException(Name, $"server {server} replied that settings were {(isApplied ? "" : "not ")}written, "
                + $"but no write after index {lowerBound} had that result");
        }

        observed.Record(writes.Logged[at].Index);
        writes.Logged.RemoveAt(at);
        writes.Reported++;
    }

    private void CheckRead(int server, AutopilotConfigReply reply, bool isStale, LogIndex lowerBound)
    {
        int at = _versions.FindLastIndex(version => version.Index == reply.ModifyIndex);
        if (at < 0 || _versions[at].Config != reply.Config || _versions[0].Index != reply.CreateIndex)
        {
            throw new ViolationException(Name, $"server {server} showed settings of index {reply.ModifyIndex} that were not "
                + "written there");
        }

        if (isStale)
        {
            return;
        }

        if (at + 1 < _versions.Count && _versions[at + 1].Index <= lowerBound)
        {
            throw new ViolationException(
                Name, $"server {server} showed the settings of index {reply.ModifyIndex}, but {lowerBound} "
                + $"was already visible before the request, and index {_versions[at + 1].Index} replaced them");
        }

        observed.Record(reply.ModifyIndex);
    }

    private void CheckRead(int server, RaftConfigurationReply reply, bool isStale, LogIndex lowerBound)
    {
        bool wasInLog = reply.Index == LogIndex.Zero || _loggedConfigs.Contains((reply.Index, Fingerprint(reply)))
            || _deposed.Exists(last => reply.Index > last && reply.Index <= last + UnobservedMax);
        if (!wasInLog)
        {
            throw new ViolationException(Name,
                $"server {server} showed a configuration of index {reply.Index} that no log had at that index");
        }

        LogIndex required = _configurations.FindLast(index => index <= lowerBound);
        if (!isStale && reply.Index < required)
        {
            throw new ViolationException(
                Name, $"server {server} showed the configuration of index {reply.Index}, but {lowerBound} "
                + $"was already visible before the request, and index {required} replaced it");
        }
    }

    private Writes WritesOf(AutopilotConfig config, ulong? cas)
    {
        if (!_writes.TryFind((config, cas), out Writes writes))
        {
            writes = new Writes();
            _writes[(config, cas)] = writes;
        }

        return writes;
    }

    private void Require(Writes writes, string when)
    {
        if (writes.Logged.Count + writes.Reported > writes.Calls - writes.Rejected)
        {
            throw new ViolationException(
                Name, $"settings were sent {writes.Calls} times and refused {writes.Rejected} times, but "
                + $"reached the log {writes.Logged.Count + writes.Reported} times {when}");
        }
    }

    private static ulong Fingerprint(Configuration configuration)
    {
        ulong hash = 0;
        foreach (ConfiguredServer server in configuration.Servers)
        {
            hash = Fingerprint(hash, server.Id, server.Address, server.Suffrage);
        }

        return hash;
    }

    private static ulong Fingerprint(RaftConfigurationReply reply)
    {
        ulong hash = 0;
        foreach (RaftConfigurationServer server in reply.Servers)
        {
            hash = Fingerprint(hash, server.Id, server.Address, server.Suffrage);
        }

        return hash;
    }

    private static ulong Fingerprint(ulong before, ServerId id, ServerAddress address, Suffrage suffrage) =>
        TraceHash.Of(Encoding.UTF8.GetBytes($"{id} {address} {suffrage}"), before);

    private sealed class Writes
    {
        public int Calls { get; set; }

        public int Rejected { get; set; }

        public int Reported { get; set; }

        /// <summary>
        /// The indexes of these writes in the log and whether they took effect, except those already reported to a client.
        /// </summary>
        public List<(LogIndex Index, bool IsDone)> Logged { get; } = [];
    }
}
