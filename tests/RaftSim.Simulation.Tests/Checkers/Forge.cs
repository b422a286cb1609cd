using System.Collections.ObjectModel;
using System.Text;
using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Wire;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>Creates observations that no correct server would cause, for one server at a time.</summary>
internal sealed class Forge(int server)
{
    private RaftStatus _status = SharedStatus.Unknown.Value;
    private int _incarnation = 1;

    public ReplicaLog Log { get; } = new();

    private DiskId Disk => new(1, (ulong)server);

    /// <summary>
    /// Creates the event of an autopilot that starts an action. It has no text, because no checker may depend on one.
    /// </summary>
    public static ServerEvent Issued(EventAction action, int server) =>
        new(ServerEventKind.Autopilot, "", new($"id{server}")) { Code = new(action, EventPhase.Issued) };

    public static LogEntry Entry(ulong index, ulong term, string text = "") =>
        new(new LogIndex(index), new Term(term), EntryKind.Command, Encoding.UTF8.GetBytes($"{term}/{text}"));

    /// <summary>Creates a configuration of voters and non-voters from their server numbers.</summary>
    public static Configuration Members(int[] voters, params int[] nonVoters) => new(
    [
        .. voters.Select(i => Member(i, Suffrage.Voter)),
        .. nonVoters.Select(i => Member(i, Suffrage.NonVoter)),
    ]);

    /// <summary>Creates a set with one tag.</summary>
    public static IReadOnlyDictionary<string, string> TagsOf(string key, string value) =>
        new ReadOnlyDictionary<string, string>(
            new SortedDictionary<string, string>(StringComparer.Ordinal) { [key] = value });

    public static AppliedObservation Applied(
        int server, ulong index, ulong term, string text, string result = "", ulong sequence = 0) =>
        new(server, 1, new AppliedEntry(
            new LogIndex(index), new Term(term), default, new CommandId(new ServerId("a"), 7, sequence == 0 ? index : sequence),
            Encoding.UTF8.GetBytes($"{term}/{text}")), Encoding.UTF8.GetBytes(result));

    /// <summary>Restarts the server with the log that it had.</summary>
    public void Restart()
    {
        _incarnation++;
        _status = SharedStatus.Unknown.Value;
    }

    /// <summary>Lets the server append and commit a command.</summary>
    public ServerObservation Commit(ClusterCommand command) =>
        Commit(EntryKind.Command, WireCodec.EncodeCommand(command), null);

    /// <summary>Requests new autopilot settings from the server, which appends and commits them.</summary>
    public ServerObservation Commit(AutopilotConfig config, SettingsHistory settings)
    {
        settings.Requested(server, new SetAutopilotConfigRequest(config, null));
        return Commit(new SetAutopilotCommand(config, null) { Id = default, Time = default });
    }

    /// <summary>Lets the server append, commit and use a configuration.</summary>
    public ServerObservation Commit(Configuration configuration) =>
        Commit(EntryKind.Configuration, WireCodec.Configurations.Encode(configuration), configuration);

    private ServerObservation Commit(EntryKind kind, ReadOnlyMemory<byte> payload, Configuration? configuration)
    {
        LogIndex index = Log.LastIndex.Next;
        return Say(configuration: configuration, append: [new LogEntry(index, new(1), kind, payload)], commit: index.Value);
    }

    /// <summary>Lets the server report a new state. Values that are not given stay as they were.</summary>
    public ServerObservation Say(
        ulong? term = null,
        RaftRole? role = null,
        Configuration? configuration = null,
        ulong? durable = null,
        ulong? truncateFrom = null,
        LogEntry[]? append = null,
        ulong? commit = null,
        string? vote = null)
    {
        RaftStatus before = _status;
        LogIndex changedFrom = Log.LastIndex.Next;
        if (truncateFrom is ulong index)
        {
            changedFrom = new LogIndex(index);
            Log.TruncateFrom(changedFrom);
        }

        foreach (LogEntry entry in append ?? [])
        {
            Log.Append(entry);
        }

        _status = before with
        {
            Self = new ServerId($"id{server}"),
            Term = term is ulong t ? new Term(t) : before.Term,
            Role = role ?? before.Role,
            Vote = vote is null ? before.Vote : new ServerId(vote),
            Commit = commit is ulong c ? new LogIndex(c) : before.Commit,
            LastIndex = Log.LastIndex,
            LastTerm = Log.TermAt(Log.LastIndex),
            DurableIndex = durable is ulong d ? new LogIndex(d) : Log.LastIndex,
            Configuration = configuration ?? before.Configuration,
            ConfigurationIndex = configuration is null ? before.ConfigurationIndex : Log.LastIndex,
        };
        RaftChanges changes = before.Role == _status.Role ? RaftChanges.None : RaftChanges.Role;
        changes |= before.Term == _status.Term ? RaftChanges.None : RaftChanges.Term;
        changes |= before.Commit == _status.Commit ? RaftChanges.None : RaftChanges.Commit;
        changes |= changedFrom > Log.LastIndex ? RaftChanges.None : RaftChanges.Appended;
        return new ServerObservation(server, _incarnation, Disk, before, _status, changes, Log, changedFrom);
    }

    /// <summary>Returns the same observation with another state.</summary>
    public static ServerObservation WithStatus(
        in ServerObservation seen, RaftStatus now, RaftStatus? before = null, RaftChanges? changes = null) =>
        new(seen.Server, seen.Incarnation, seen.Disk, before ?? seen.Before, now, changes ?? seen.Changes, seen.Log,
            seen.ChangedFrom);

    /// <summary>Creates a message in transit from one disk to another.</summary>
    public static Envelope Carry(in RaftMessage message, DiskId from, DiskId to = default) => new()
    {
        From = message.From,
        FromDisk = from,
        FromAddress = new ServerAddress($"{message.From}:1"),
        To = message.To,
        ToDisk = to,
        ToAddress = new ServerAddress($"{message.To}:1"),
        Lane = Lane.Control,
        Message = ServerMessage.Of(message),
    };

    /// <summary>Returns the message of the violation that a checker must report.</summary>
    public static string Caught(IChecker checker, Action action)
    {
        ViolationException violation = Assert.Throws<ViolationException>(action);
        Assert.Equal(checker.Name, violation.Checker);
        return violation.Message;
    }

    private static ConfiguredServer Member(int number, Suffrage suffrage) => new(
        new ServerId($"id{number}"), new ServerAddress($"s{number}:1"), new DiskId(1, (ulong)number), suffrage, LogIndex.Zero);
}
