using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using RaftSim.Server;
using static RaftSim.Core.Tests.Server.Shapes;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests what the snapshot check does while commands are blocked, and what it finds among many entries.</summary>
public sealed partial class LargeStateTests
{
    private const int Entries = 5_000;

    [Fact]
    public void A_capture_loads_nothing_and_reads_few_entries_again()
    {
        Probe[] probes = [.. Enumerable.Range(0, Entries).Select(_ => new Probe())];
        StateHolder<List<Probe>> machine = new([.. probes], LargeJson.Default);
        machine.TakeSnapshot();
        Array.ForEach(probes, probe => probe.Reads = 0);
        int created = Probe.Created;

        using ISnapshotSource source = ((IStateMachine)machine).Capture()!;

        Assert.Equal(created, Probe.Created);
        Assert.InRange(probes.Sum(probe => probe.Reads), Entries, Entries * 11 / 10);
    }

    [Fact]
    public void The_check_allocates_little_more_than_one_copy_even_if_that_has_another_hash_order()
    {
        IEnumerable<KeyValuePair<string, Label>> entries =
            Enumerable.Range(0, Entries * 4).Select(key => KeyValuePair.Create($"{key}", new Label($"label {key}")));
        ConcurrentDictionary<string, Label> oversized = new(concurrencyLevel: 1, capacity: (Entries * 40) + 1);
        entries.ToList().ForEach(entry => oversized[entry.Key] = entry.Value);

        Assert.InRange(AllocatedCopies(entries.ToDictionary()), 1, 1.1);
        Assert.InRange(AllocatedCopies(oversized), 1, 1.1);
    }

    [Theory]
    [InlineData("""{"a":[1,2],"b":{"c":"d","e":null}}""", """{"b":{"e":null,"c":"d"},"a":[1,2]}""", true)]
    [InlineData("""{"a":[1,2]}""", """{"a":[2,1]}""", false)]
    [InlineData("""{"a":1,"b":2}""", """{"a":2,"b":1}""", false)]
    [InlineData("""{"a":{"x":1},"b":{"y":1}}""", """{"a":{"y":1},"b":{"x":1}}""", false)]
    [InlineData("""{"a":1,"a":1}""", """{"a":1}""", false)]
    [InlineData("[[1],[]]", "[[],[1]]", false)]
    [InlineData("[]", "{}", false)]
    [InlineData("12", "\"12\"", false)]
    [InlineData("12", "12", true)]
    [InlineData("/* saved */ [1,2,]", "[1,/* loaded */2]", true)]
    public void The_hash_of_a_copy_ignores_only_the_order_of_keys(string saved, string loaded, bool isEqual)
    {
        JsonHashingWriter writer = new(depthMax: 0);
        foreach (byte next in Encoding.UTF8.GetBytes(loaded))
        {
            writer.GetSpan(1)[0] = next;
            writer.Advance(1);
        }

        Assert.Equal(isEqual, writer.Complete() == JsonHashingWriter.Of(Encoding.UTF8.GetBytes(saved), depthMax: 0));
    }

    [Fact]
    public void The_check_does_not_see_later_commands()
    {
        StateHolder<List<PublicField>> machine = new([new()]);
        using ISnapshotSource source = ((IStateMachine)machine).Capture()!;

        machine.Value[0].Count = 1;

        Assert.Equal("[{}]"u8, source.ReadAll(100));
    }

    [Fact]
    public void One_lossy_entry_is_found_and_named()
    {
        AssertNamed(() => new PublicField(), new PublicField { Count = 1 }, "State[\"odd\"].Count loads as another value");
        AssertNamed<Animal>(() => new("a"), new Dog("a", 1), "State[\"odd\"] loads as another type");
        AssertNamed(() => new Omitted(), new Omitted { Lives = 0 }, "State[\"odd\"].Lives loads as another value");
        AssertNamed(() => 0.0, double.NaN, "State.odd cannot be saved");
    }

    [Fact]
    public void A_field_that_gets_the_value_of_another_entry_is_found()
    {
        Loan shared = new(1);
        List<Loan> loans = [shared, shared, .. Enumerable.Range(0, Entries).Select(amount => new Loan(amount))];
        StateHolder<List<Loan>> machine = new(loans, LargeJson.Default);
        machine.TakeSnapshot();

        loans[^1].Left = 1;

        string error = Assert.Throws<LossySnapshotException>(machine.TakeSnapshot).Message;
        Assert.Contains("State.Left loads as another value", error, StringComparison.Ordinal);
    }

    [Fact]
    public void Time_that_passes_before_the_check_is_no_loss_but_a_hidden_time_is()
    {
        StateHolder<Lease> machine = new(new(), LargeJson.Default);
        using ISnapshotSource source = ((IStateMachine)machine).Capture()!;
        Lease.Now += TimeSpan.FromSeconds(5);
        source.ReadAll(100);

        machine.Value.Renew();

        Assert.Throws<LossySnapshotException>(machine.TakeSnapshot);
    }

    [Fact]
    public void Values_are_compared_with_preserved_references_and_ignored_read_only_properties()
    {
        StateHolder<Omitted> omitted = new(new() { Lives = 0 }, StrictJson.Default);
        Assert.Throws<LossySnapshotException>(omitted.TakeSnapshot);
        StateHolder<Counter> counter = new(new(), StrictJson.Default);
        counter.TakeSnapshot();
        counter.Value.At = new();
        Assert.Throws<LossySnapshotException>(counter.TakeSnapshot);
    }

    [Fact]
    public void Half_a_surrogate_pair_gets_a_snapshot_and_one_warning()
    {
        List<string> warnings = [];
        StateHolder<Dictionary<string, string>> machine = new([], LargeJson.Default) { OnTypeProblem = warnings.Add };
        machine.Value["alice"] = "a\ud83d";
        machine.Value["b\ud83d"] = "b";

        machine.TakeSnapshot();

        Assert.Equal("a\ufffd", machine.LoadSnapshot(machine.TakeSnapshot())["alice"]);
        Assert.StartsWith("State.alice is saved with U+FFFD", Assert.Single(warnings), StringComparison.Ordinal);
    }

    [Fact]
    public void Keys_that_become_equal_get_no_snapshot()
    {
        StateHolder<Dictionary<string, string>> machine = new(new() { ["a\ud83d"] = "1", ["a\ud83e"] = "1" }, LargeJson.Default);

        string error = Assert.Throws<LossySnapshotException>(machine.TakeSnapshot).Message;

        Assert.Contains("State[\"a\ufffd\"] is not loaded, or shares its JSON key", error, StringComparison.Ordinal);
    }

    // What the check allocates, relative to deserializing the state.
    private static double AllocatedCopies<T>(T state)
    {
        StateHolder<T> machine = new(state, LargeJson.Default);
        byte[] json = Encoding.UTF8.GetBytes(machine.TakeSnapshot());
        JsonSerializer.Deserialize(json, typeof(T), LargeJson.Default);
        using ISnapshotSource source = ((IStateMachine)machine).Capture()!;

        long start = GC.GetAllocatedBytesForCurrentThread();
        source.Read(new byte[1]);
        long checkEnd = GC.GetAllocatedBytesForCurrentThread();
        JsonSerializer.Deserialize(json, typeof(T), LargeJson.Default);
        return (double)(checkEnd - start) / (GC.GetAllocatedBytesForCurrentThread() - checkEnd);
    }

    private static void AssertNamed<T>(Func<T> ordinary, T odd, string error)
    {
        Dictionary<string, T> state = Enumerable.Range(0, Entries).ToDictionary(key => $"{key}", _ => ordinary());
        StateHolder<Dictionary<string, T>> machine = new(state, LargeJson.Default);
        machine.TakeSnapshot();
        state["odd"] = odd;
        Assert.Contains(error, Assert.Throws<LossySnapshotException>(machine.TakeSnapshot).Message, StringComparison.Ordinal);
    }

    private sealed class Probe
    {
        public Probe() => Created++;

        public static int Created { get; private set; }

        [JsonIgnore]
        public int Reads { get; set; }

        public int Value
        {
            get
            {
                Reads++;
                return field;
            }
            set;
        }
    }

    private sealed record Label(string Text);

    private sealed record Loan(long Amount)
    {
        public long Left = Amount;
    }

    private sealed class Lease
    {
        private TimeSpan _expires;

        public static TimeSpan Now { get; set; }

        public TimeSpan Created { get; set; }

        public TimeSpan Expires => _expires;

        public long AgeSeconds => (long)(Now - Created).TotalSeconds;

        public void Renew() => _expires += TimeSpan.FromMinutes(1);
    }

    [JsonSourceGenerationOptions(ReferenceHandler = JsonKnownReferenceHandler.Preserve, IgnoreReadOnlyProperties = true)]
    [JsonSerializable(typeof(Omitted)), JsonSerializable(typeof(Counter))]
    private sealed partial class StrictJson : JsonSerializerContext;

    [JsonSerializable(typeof(List<Loan>)), JsonSerializable(typeof(Lease))]
    [JsonSerializable(typeof(Dictionary<string, Label>)), JsonSerializable(typeof(ConcurrentDictionary<string, Label>))]
    [JsonSerializable(typeof(List<Probe>)), JsonSerializable(typeof(Dictionary<string, PublicField>))]
    [JsonSerializable(typeof(Dictionary<string, Animal>)), JsonSerializable(typeof(Dictionary<string, Omitted>))]
    [JsonSerializable(typeof(Dictionary<string, double>)), JsonSerializable(typeof(Dictionary<string, string>))]
    private sealed partial class LargeJson : JsonSerializerContext;
}
