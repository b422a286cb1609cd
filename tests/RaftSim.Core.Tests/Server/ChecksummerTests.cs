using System.Buffers;
using System.Text;
using System.Text.Json.Serialization;
using RaftSim.Autopilot;
using RaftSim.Core.Tests.Raft;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests which states have equal checksums, and which verdicts a server accepts.</summary>
public sealed partial class ChecksummerTests
{
    // The order in JSON does not count, but which value belongs to which name does. Other bytes count as they are.
    [Theory]
    [InlineData("""{"a":1,"b":[2,3]}""", """{ "b":[3,2], "a":1 }""", true)]
    [InlineData("""{"a":1,"b":2}""", """{"a":2,"b":1}""", false)]
    [InlineData("[[1],[2,3]]", "[[1,2],[3]]", false)]
    [InlineData("[1,1]", "[2,2]", false)]
    [InlineData("[1]", """["1"]""", false)]
    [InlineData("1 a", "1 b", false)]
    [InlineData("", "\0", false)]
    public void Only_the_order_in_json_is_ignored(string one, string other, bool isEqual) =>
        Assert.Equal(isEqual, Digest.OfState(Encoding.UTF8.GetBytes(one)) == Digest.OfState(Encoding.UTF8.GetBytes(other)));

    // A typed state is compared whatever its past, unless it is large or another version has another type for it.
    [Fact]
    public void A_typed_state_has_a_checksum()
    {
        ChecksumSample sample = SampleOf(new Holder<Dictionary<string, int>>(new() { ["a"] = 1, ["b"] = 2 }));
        Assert.True(sample.AgreesWith(SampleOf(new Holder<Dictionary<string, int>>(new() { ["b"] = 2, ["a"] = 1 }))));
        Assert.False(sample.AgreesWith(SampleOf(new Holder<Dictionary<string, int>>(new() { ["a"] = 1, ["b"] = 3 }))));
        Assert.True(sample.AgreesWith(SampleOf(new Holder<int[]>([1]))));
        Assert.Null(new Holder<int[]>(new int[600_000]).GetStateChecksum());
    }

    // A server that has lost its running checksum in a snapshot of an older version is not compared by it.
    [Fact]
    public void Sums_with_different_starts_are_not_compared()
    {
        ChecksumSample sample = new(new(new(2), new(9), 1), null, 0);
        Assert.Null(sample.AgreesWith(new(new(new(5), new(9), 2), null, 0)));
        Assert.False(sample.AgreesWith(new(new(new(2), new(9), 2), null, 0)));
    }

    // Events are compared like results. Both are still compared if the state's checksum throws.
    [Fact]
    public void Events_are_compared() => Assert.False(SampleOf(new Publisher(1)).AgreesWith(SampleOf(new Publisher(2))));

    [Fact]
    public void A_verdict_belongs_to_a_state()
    {
        SessionMachine machine = new(new Publisher(1));
        ChecksumSample own = SampleOf(machine);
        Assert.False(Hear(SampleOf(new Publisher(2))).IsDetected);
        Assert.True(Hear(own).IsDetected);
        machine.Checksums.Replace(RunningChecksum.NotStarted(own.Index));
        Assert.False(Hear(own).IsDetected);

        Divergence Hear(ChecksumSample sample) =>
            machine.Checksums.Poll(new(new(sample, new(sample.Index, IsTie: false)), default, Duration.Seconds(1))).Divergence;
    }

    // A verdict from before a restart lasts until then, and the snapshot that a server loads at its start does not end it.
    [Fact]
    public void Only_a_verdict_or_a_state_from_elsewhere_settles_an_index()
    {
        Checksummer checksums = new(new Publisher(1));
        ChecksumPoll poll = new(null, default, Duration.Zero);
        checksums.Replace(RunningChecksum.NotStarted(new(5)));
        checksums.Poll(poll);
        ChecksumReport loaded = checksums.Poll(poll);
        Assert.Equal(LogIndex.Zero, loaded.SettledThrough);
        Assert.Equal(new(5), checksums.Poll(poll with { Verdict = new(loaded.Samples[0], default) }).SettledThrough);

        AppliedEntry restore = new(new(7), new(1), default, default, default) { Restore = new(RestoreVerb.Commit) };
        checksums.AfterApply(restore, default);
        checksums.Replace(RunningChecksum.NotStarted(new(9)));
        Assert.Equal(new(7), checksums.Poll(poll).SettledThrough);

        checksums.Replace(RunningChecksum.NotStarted(new(11)), RestoreReason.Leader);
        Assert.Equal(new(11), checksums.Poll(poll).SettledThrough);
    }

    // A server of another version is compared by its results, which may be equal although the states differ.
    [Fact]
    public void Equal_results_do_not_clear_a_report_about_a_state()
    {
        Configuration three = new([TestCluster.Configured(1), TestCluster.Configured(2), TestCluster.Configured(3)]);
        ServerId[] ids = [.. three.Servers.ToArray().Select(static server => server.Id)];
        ChecksumSample wrong = new(new(new(2), new(9), 1), State: 7, Format: 1);
        DivergenceDetector detector = new();
        detector.Record(ids[0], [wrong with { State = 8, Format = 2 }]);
        detector.Record(ids[1], [wrong with { State = 8 }]);
        detector.Record(ids[2], [wrong]);
        Assert.Null(detector.Evaluate(ids[2], three, reportedAt: wrong.Index));

        detector.Record(ids[1], [wrong]);
        Assert.Equal(new(wrong, default), detector.Evaluate(ids[2], three, reportedAt: wrong.Index));
    }

    // All servers run version 2. The log records that at index 10, and their samples are from before.
    [Fact]
    public void Results_from_before_the_end_of_an_upgrade_stop_no_server()
    {
        Configuration three = new([TestCluster.Configured(1), TestCluster.Configured(2), TestCluster.Configured(3)]);
        ServerId[] ids = [.. three.Servers.ToArray().Select(static server => server.Id)];
        ChecksumSample usual = new(new(new(2), new(9), 1), null, 0);
        DivergenceDetector detector = new();
        detector.Record(ids[0], [usual], version: 2);
        detector.Record(ids[1], [usual], version: 2);
        detector.Record(ids[2], [new(usual.Results with { Sum = 2 }, null, 0)], version: 2);

        Assert.True(detector.Evaluate(ids[2], three, common: new(1))!.Divergence.IsVersionSkew);
        Assert.True(detector.Evaluate(ids[2], three, common: new(2, new(10), 1))!.Divergence.IsVersionSkew);
        Assert.True(detector.Evaluate(ids[2], three, common: new(2, new(2), 1))!.Divergence.WithholdsResults);

        detector.Record(ids[0], [new(new(new(10), new(10), 0), null, 0), usual], version: 2);
        Assert.Null(detector.Evaluate(ids[2], three, common: new(2)));
    }

    // The server learns of a verdict only with the next poll, which may already bring the tie.
    [Fact]
    public void A_tie_does_not_replace_a_verdict_that_withholds_results()
    {
        SessionMachine machine = new(new Publisher(1));
        ChecksumSample own = SampleOf(machine);
        machine.Checksums.Poll(new(new(own, new(own.Index, IsTie: false)), default, Duration.Zero));
        ChecksumPoll tie = new(new(own, new(own.Index, IsTie: true)), default, Duration.Zero);
        Assert.True(machine.Checksums.Poll(tie).Divergence.WithholdsResults);
    }

    // The running checksum has restarted at index 10. A replay may repair the second difference, and leave the first.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_agreement_that_misses_the_first_difference_ends_no_refusal(bool differsAgain)
    {
        Divergence first = new(new(5), IsTie: false);
        ChecksumSample later = new(new(new(10), new(20), 1), null, 0);
        ChecksumVerdict second = new(later, new(later.Index, IsTie: false));
        Divergence held = differsAgain ? second.After(first).Divergence : first;

        Assert.Equal(first, new ChecksumVerdict(later, default).After(held).Divergence);
        Assert.Equal(default, new ChecksumVerdict(later with { State = 7 }, default).After(held).Divergence);
    }

    private static ChecksumSample SampleOf(IStateMachine machine) => SampleOf(new SessionMachine(machine));

    private static ChecksumSample SampleOf(SessionMachine machine)
    {
        machine.Apply(new(new(1), new(1), default, default, "0"u8.ToArray()) { ClusterTime = TimeSpan.FromSeconds(1) });
        ChecksumPoll poll = new(null, default, Duration.Zero);
        machine.Checksums.Poll(poll);
        return machine.Checksums.Poll(poll).Samples[0];
    }

    [JsonSerializable(typeof(Dictionary<string, int>))]
    [JsonSerializable(typeof(int[]))]
    private sealed partial class StateJson : JsonSerializerContext;

    private sealed class Holder<T>(T state) : TypedStateMachine<T, int, int, int, int>(StateJson.Default, state)
    {
        protected override int Apply(int command, in AppliedEntry entry) => command;
    }

    private sealed class Publisher(byte published) : IStateMachine
    {
        public void Apply(in AppliedEntry entry, IBufferWriter<byte> result) => entry.Publish([published]);

        public ulong? GetStateChecksum() => throw new InvalidOperationException("no checksum");
    }
}
