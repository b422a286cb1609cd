using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Recording;

/// <summary>
/// Writes a record as columnar JSON: one array per field of the messages, changes and so on. Times are delta-encoded
/// nanoseconds since the record's origin. Page/data.js reads it.
/// </summary>
internal sealed class RecordWriter(RunRecord record, Utf8JsonWriter json)
{
    private readonly Lookup<string, int> _stringIndexes = new(StringComparer.Ordinal);
    private readonly List<string> _strings = [];

    /// <summary>Writes a record. The default encoder escapes HTML, so a page can embed the result in a script element.</summary>
    public static void Write(RunRecord record, TextWriter writer)
    {
        ArrayBufferWriter<byte> bytes = new();
        using (Utf8JsonWriter json = new(bytes))
        {
            new RecordWriter(record, json).Write();
        }

        writer.Write(Encoding.UTF8.GetString(bytes.WrittenSpan));
        writer.Write('\n');
    }

    private void Write()
    {
        json.WriteStartObject();
        WriteHeader(record.Result ?? record.World.Result);
        WriteKinds();
        WriteRows();
        WriteCluster();
        WriteMessages();
        WriteFaults();
        WriteRequests();

        // The string table comes last, because the sections above fill it.
        json.WriteStartArray("texts");
        _strings.ForEach(json.WriteStringValue);
        json.WriteEndArray();
        json.WriteEndObject();
    }

    private void WriteHeader(SimulationResult result)
    {
        json.WriteString("seed", string.Create(CultureInfo.InvariantCulture, $"{result.Seed}"));
        json.WriteNumber("servers", record.InitialRows.Length);
        WriteNames();
        json.WriteNumber("from", SinceOrigin(record.KeptFrom.Nanos));
        json.WriteNumber("end", SinceOrigin(result.Elapsed.Nanos));
        json.WritePropertyName("settled");
        json.WriteRawValue(record.SettledAt is long at ? SinceOrigin(at).ToString(CultureInfo.InvariantCulture) : "null");
        json.WriteNumber("whole", record.IsWhole ? 1 : 0);
        json.WriteString("outcome", result.Outcome);
        json.WriteString("traits", result.Traits);
        json.WriteString("replay", result.ReplayCommand);
        json.WriteString("trace", $"{result.TraceHash:x32}");
        json.WritePropertyName("violation");
        if (result.Violation is not { } violation)
        {
            json.WriteNullValue();
            return;
        }

        json.WriteStartObject();
        json.WriteNumber("at", SinceOrigin(violation.Time.Nanos));
        json.WriteString("checker", violation.Checker);
        json.WriteString("text", violation.Explanation);
        json.WriteEndObject();
    }

    private void WriteNames()
    {
        json.WriteStartArray("names");
        foreach (string name in record.Names)
        {
            json.WriteStringValue(name);
        }

        json.WriteEndArray();
    }

    // Writes each message kind with its filter group.
    private void WriteKinds()
    {
        json.WriteStartArray("kinds");
        foreach (RaftMessageKind kind in Enum.GetValues<RaftMessageKind>())
        {
            WriteKind(kind.ToString(), GroupOf(kind));
        }

        foreach (ServerMessageKind kind in Enum.GetValues<ServerMessageKind>().Where(kind => kind != ServerMessageKind.None))
        {
            WriteKind(kind.ToString(), GroupOf(kind));
        }

        json.WriteEndArray();
    }

    private void WriteKind(string name, string group)
    {
        json.WriteStartArray();
        json.WriteStringValue(name);
        json.WriteStringValue(group);
        json.WriteEndArray();
    }

    private static string GroupOf(RaftMessageKind kind) => kind switch
    {
        RaftMessageKind.PreVote or RaftMessageKind.PreVoteReply or RaftMessageKind.Vote or RaftMessageKind.VoteReply
            or RaftMessageKind.TimeoutNow => "votes",
        RaftMessageKind.Append or RaftMessageKind.AppendReply => "appends",
        RaftMessageKind.Heartbeat or RaftMessageKind.HeartbeatReply => "heartbeats",
        RaftMessageKind.Snapshot => "snapshots",
        _ => "other",
    };

    // Periodic messages are filtered together with heartbeats.
    private static string GroupOf(ServerMessageKind kind) => kind switch
    {
        ServerMessageKind.SnapshotRequest or ServerMessageKind.SnapshotChunk => "snapshots",
        ServerMessageKind.Announcement or ServerMessageKind.StatsRequest or ServerMessageKind.StatsReply => "heartbeats",
        _ => "other",
    };

    private void WriteRows()
    {
        RowChange[] changes =
            [.. record.InitialRows.Select(change => change with { Time = record.KeptFrom.Nanos }), .. record.Changes];
        json.WriteStartObject("lanes");
        WriteTimes(changes, change => change.Time);
        json.WriteColumn("s", changes, change => change.Server);
        json.WriteColumn("state", changes, change => (long)change.State);
        json.WriteColumn("term", changes, change => (long)change.Term.Value);
        json.WriteColumn("commit", changes, change => (long)change.Commit.Value);
        json.WriteColumn("last", changes, change => (long)change.Last.Value);
        json.WriteColumn("lastTerm", changes, change => (long)change.LastTerm.Value);
        json.WriteColumn("durable", changes, change => (long)change.Durable.Value);
        json.WriteColumn("leader", changes, change => change.Leader);
        json.WriteColumn("vote", changes, change => change.Vote);
        json.WriteEndObject();
        json.WriteStartObject("pauses");
        WriteTimes(record.Pauses, pause => pause.Time);
        json.WriteColumn("d", record.Pauses, pause => pause.Until - pause.Time);
        json.WriteColumn("s", record.Pauses, pause => pause.Server);
        json.WriteEndObject();
    }

    private void WriteCluster()
    {
        ClusterChange[] changes = record.Cluster.Retained(record.KeptFrom.Nanos);
        json.WriteStartObject("cluster");
        WriteTimes(changes, change => change.Time);
        json.WriteColumn("s", changes, change => change.Leader);
        json.WriteColumn("healthy", changes, change => change.IsHealthy ? 1 : 0);
        json.WriteColumn("tolerance", changes, change => change.Tolerance);
        json.WriteColumn("members", changes, change => Intern(change.Members));
        json.WriteEndObject();
        TimeSeries<AppliedChange> applied = record.Cluster.Applied;
        json.WriteStartObject("applied");
        WriteTimes(applied, change => change.Time);
        json.WriteColumn("s", applied, change => change.Server);
        json.WriteColumn("index", applied, change => (long)change.Index.Value);
        json.WriteEndObject();
    }

    private void WriteMessages()
    {
        TimeSeries<RecordedMessage> messages = record.Messages.Items;
        json.WriteStartObject("messages");
        WriteTimes(messages, message => message.Time);
        json.WriteColumn("d", messages, message => message.End - message.Time);
        json.WriteColumn("from", messages, message => message.From);
        json.WriteColumn("to", messages, message => message.To);
        json.WriteColumn("k", messages, message => message.Kind);
        json.WriteColumn("fate", messages, message => (long)message.Outcome);
        json.WriteColumn("why", messages, message => Intern(message.Reason));
        json.WriteColumn("term", messages, message => (long)message.Term.Value);
        json.WriteColumn("index", messages, message => (long)message.Index.Value);
        json.WriteColumn("logTerm", messages, message => (long)message.LogTerm.Value);
        json.WriteColumn("commit", messages, message => (long)message.Commit.Value);
        json.WriteColumn("hint", messages, message => (long)message.Hint.Value);
        json.WriteColumn("n", messages, message => message.Entries);
        json.WriteColumn("reject", messages, message => message.Reject ? 1 : 0);
        json.WriteColumn("x", messages, message => Intern(message.Text));
        json.WriteEndObject();
    }

    private void WriteFaults()
    {
        int index = 0;
        foreach (RecordedFault fault in record.Faults)
        {
            fault.Index = index++;
        }

        json.WriteStartObject("strikes");
        WriteTimes(record.Faults, fault => fault.Time);
        json.WriteColumn("d", record.Faults, fault => fault.End - fault.Time);
        json.WriteColumn("name", record.Faults, fault => Intern(FaultCounts.NameOf(fault.Decision.Fault)));
        json.WriteColumn("no", record.Faults, fault => (long)fault.Decision.Number);
        json.WriteEndObject();
        json.WriteStartObject("notes");
        WriteTimes(record.Annotations, annotation => annotation.Time);
        json.WriteColumn("k", record.Annotations, annotation => (long)annotation.Kind);
        json.WriteColumn("s", record.Annotations, annotation => annotation.Server);
        json.WriteColumn("strike", record.Annotations, annotation => annotation.Fault?.Index ?? -1);
        json.WriteColumn("x", record.Annotations, annotation => Intern(annotation.Text));
        json.WriteEndObject();
    }

    private void WriteRequests()
    {
        TimeSeries<SimRequest> requests = record.Requests;
        json.WriteStartObject("requests");
        WriteTimes(requests, request => request.AskedAt.Nanos);
        json.WriteColumn("d", requests, request => request.AnsweredAt is { } at ? at.Nanos - request.AskedAt.Nanos : -1);
        json.WriteColumn("id", requests, request => (long)request.Id);
        json.WriteColumn("s", requests, request => request.Server);
        json.WriteColumn("outcome", requests, request => (long)RequestSummary.OutcomeOf(request));
        json.WriteColumn("index", requests, request => request.Reply is CommandReply command ? (long)command.Index.Value : 0);
        json.WriteColumn("x", requests, request => Intern(Tracer.Summarize(request.Request)));
        json.WriteColumn("reply", requests, request => request.Reply is { } reply ? Intern(RequestSummary.Summarize(reply)) : -1);
        json.WriteEndObject();
    }

    private void WriteTimes<T>(IEnumerable<T> items, Func<T, long> timeOf) =>
        json.WriteDeltas("t", items, item => SinceOrigin(timeOf(item)));

    private long SinceOrigin(long time) => time - record.Origin.Nanos;

    // Returns a string's index in the deduplicated string table; -1 for the empty string.
    private int Intern(string text)
    {
        if (text.Length == 0)
        {
            return -1;
        }

        if (!_stringIndexes.TryFind(text, out int index))
        {
            index = _strings.Count;
            _strings.Add(text);
            _stringIndexes.Add(text, index);
        }

        return index;
    }
}
