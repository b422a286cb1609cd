using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests that the trace hash covers every field that a server sends or reports, and no human-readable text.</summary>
public sealed class OutputDigestTests
{
    // A change of any one field of a message changes its digest, except for the fields that are listed here.
    [Fact]
    public void Every_field_of_a_message_counts_except_texts()
    {
        OutputDigest digest = new();
        EnvelopeSamples samples = new(1);
        IEnumerable<Envelope> envelopes = EnvelopeSamples.Kinds.SelectMany(kind =>
            Enumerable.Range(0, kind is ServerMessageKind.Forward or ServerMessageKind.ForwardReply ? 100 : 4)
                .Select(_ => samples.Envelope(kind)));

        // The receiver fills in RaftMessage.Disk, and only the leader's own state has ServerStats.StalledFor and
        // UpgradeInfo.Start. Announcement.MayBeAlias is not sent.
        // RejectionReason only selects a text, and Committed and LastTerm follow from the hashed logs. Only the log has
        // RestoreStep.RaisesIndexes and KeepsRevocations. The cluster of a session passes only between a client and its server.
        // So does GetRecordsRequest.IsCacheComplete.
        Assert.Equal(
            [
                "Announcement.Committed", "Announcement.LastTerm", "Announcement.MayBeAlias", "Announcement.Rejection",
                "Announcement.RejectionReason", "AutopilotExplanation.Problem", "ErrorReply.Text",
                "GetRecordsRequest.IsCacheComplete", "PastAutopilotEvent.Text", "RaftMessage.Disk",
                "RestoreStep.KeepsRevocations",
                "RestoreStep.RaisesIndexes", "ServerExplanation.HealthReason", "ServerExplanation.Outlook",
                "ServerRequest.SessionCluster", "ServerStats.StalledFor", "SessionReply.Cluster", "UpgradeInfo.Start",
            ],
            Ignored(envelopes, envelope => digest.Of(envelope)));
    }

    // The same holds for events, and for the replies that have no wire format.
    [Fact]
    public void Every_field_of_a_report_counts_except_texts()
    {
        SimWorld world = new(seed: 1);
        int leader = world.AwaitLeader();
        SimRequest asked = world.Request(leader, new GetAgentRequest());
        Assert.True(world.RunUntil(() => asked.Reply is not null, Duration.Seconds(1)));
        ServerEvent happened = new(ServerEventKind.Membership, "text", new("s1"), new(1));

        Assert.Equal(["ServerEvent.Text"], Ignored([happened], static one => OutputDigest.Of(one)));

        // Neither reply has an index to which the restore index offset applies.
        Assert.Equal(
            ["JoinReply.Error", "JoinReply.Warning", "ServerReply.RestoreIndexOffset"],
            Ignored([asked.Reply!, new JoinReply(1, "a", "b")], OutputDigest.Of));
    }

    // The world's hash uses the digest. A server's tags travel only in messages that are not Raft's.
    [Fact]
    public void A_run_with_another_announcement_has_another_hash()
    {
        static UInt128 Run(string rack)
        {
            SimWorld world = new(1, options: new SimOptions
            {
                Configure = (_, options) => options with
                {
                    Meta = new SortedDictionary<string, string>(StringComparer.Ordinal) { ["rack"] = rack },
                },
            });
            world.AwaitLeader();
            return world.Result.TraceHash;
        }

        Assert.Equal(Run("a"), Run("a"));
        Assert.NotEqual(Run("a"), Run("b"));
    }

    // Returns the fields whose change has no effect on the digest of any sample.
    private static string[] Ignored<T>(IEnumerable<T> samples, Func<T, ulong> digest)
        where T : notnull
    {
        SortedDictionary<string, bool> counts = new(StringComparer.Ordinal);
        foreach (T sample in samples)
        {
            ulong before = digest(sample);
            foreach ((string field, object variant) in Variants(sample, ""))
            {
                counts[field] = counts.GetValueOrDefault(field) || digest((T)variant) != before;
            }
        }

        return [.. counts.Where(static field => !field.Value).Select(static field => field.Key)];
    }

    // Returns copies of a value that differ from it in one field each. An empty text stays empty.
    private static IEnumerable<(string Field, object Variant)> Variants(object? value, string field) => value switch
    {
        null or "" => [],
        string text => [(field, text + "x")],
        bool flag => [(field, !flag)],
        Enum one => [(field, Enum.GetValues(one.GetType()).Cast<object>().Last(other => !other.Equals(one)))],
        int or long or ulong or uint => [(field, Convert.ChangeType(
            value is 1 or 1L or 1UL or 1U ? 2 : 1, value.GetType(), CultureInfo.InvariantCulture))],
        ReadOnlyMemory<byte> bytes => [(field, (ReadOnlyMemory<byte>)(byte[])[.. bytes.Span, 1])],
        ReadOnlyMemory<LogEntry> entries => Variants(entries.ToArray(), field)
            .Select(static one => (one.Field, (object)(ReadOnlyMemory<LogEntry>)(LogEntry[])one.Variant)),
        IReadOnlyDictionary<string, string> tags =>
            [(field, new SortedDictionary<string, string>(tags.ToDictionary(), StringComparer.Ordinal) { ["new"] = "tag" })],
        Array { Length: > 0 } list => Variants(list.GetValue(0), field)
            .Select(one => (one.Field, (object)WithFirst(list, one.Variant))),
        Array => [],
        Configuration => [(field, Configuration.Empty)],
        ServerMessage { Body: { } body } => Variants(body, field)
            .Select(static one => (one.Field, (object)ServerMessage.Of((dynamic)one.Variant))),
        ServerMessage message => Variants(message.Raft, field)
            .Select(static one => (one.Field, (object)ServerMessage.Of((RaftMessage)one.Variant))),
        _ => FieldsOf(value.GetType()).SelectMany(part => Variants(part.GetValue(value), NameOf(part, field))
            .Select(one => (one.Field, With(value, part, one.Variant)))),
    };

    // The parts of ids, indexes and the like go by the name of the field that holds them.
    private static string NameOf(FieldInfo part, string outer) =>
        part.DeclaringType is { IsValueType: true, Namespace: "RaftSim" } type && type != typeof(EventCode)
            ? outer
            : $"{part.DeclaringType!.Name}.{part.Name.Replace("k__BackingField", "", StringComparison.Ordinal).Trim('<', '>')}";

    private static FieldInfo[] FieldsOf(Type? type) => type is null
        ? []
        : [.. type.GetFields(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly),
            .. FieldsOf(type.BaseType)];

    private static object With(object value, FieldInfo part, object changed)
    {
        object copy = RuntimeHelpers.GetUninitializedObject(value.GetType());
        foreach (FieldInfo field in FieldsOf(value.GetType()))
        {
            field.SetValue(copy, field == part ? changed : field.GetValue(value));
        }

        return copy;
    }

    private static Array WithFirst(Array list, object first)
    {
        Array copy = (Array)list.Clone();
        copy.SetValue(first, 0);
        return copy;
    }
}
