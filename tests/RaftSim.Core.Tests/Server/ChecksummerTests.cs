using System.Buffers;
using System.Text;
using System.Text.Json.Serialization;
using RaftSim.Autopilot;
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
