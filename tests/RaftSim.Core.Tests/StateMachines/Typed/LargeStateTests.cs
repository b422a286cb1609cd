using System.Collections.Concurrent;
using System.Collections.Immutable;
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
        StateHolder<List<Box<int>>> machine = new([new()]);
        using ISnapshotSource source = ((IStateMachine)machine).Capture()!;

        machine.Value[0].Value = 1;
        machine.Value.Add(machine.Value[0]);

        Assert.Equal("""[{"Value":0}]"""u8, source.ReadAll(100));
    }

    [Fact]
    public void A_later_command_does_not_hide_a_loss()
    {
        Box<Setting> box = new() { Value = new Setting<int>(1) };
        List<Setting> list = [new Setting<int>(1)];
        using ISnapshotSource ofMember = ((IStateMachine)new StateHolder<Box<Setting>>(box, LargeJson.Default)).Capture()!;
        using ISnapshotSource ofItem = ((IStateMachine)new StateHolder<Profile>(new(list), LargeJson.Default)).Capture()!;

        box.Value = null;
        list.Clear();

        Assert.Throws<LossySnapshotException>(() => ofMember.ReadAll(100));
        Assert.Throws<LossySnapshotException>(() => ofItem.ReadAll(100));
    }

    [Fact]
    public void A_capture_does_not_enter_an_immutable_state()
    {
        ImmutableList<Setting> settings = [.. Enumerable.Range(0, Entries).Select(_ => new Setting()), new Setting<int>(1)];
        TypeShape shape = RaftSerializer.Json(LargeJson.Default).ShapeOf(settings.GetType())!;
        int visits = 0;

        Action complete = new ValueWalk(static _ => true, entersLazy: true).Begin(settings, shape, (_, _, _) =>
        {
            visits++;
            return null;
        });

        Assert.Equal(0, visits);
        complete();
        Assert.Equal(1 + settings.Count, visits);
    }

    [Fact]
    public void One_lossy_entry_is_found_and_named()
    {
        AssertNamed(() => new Loan(), new Loan().Repay(), "State[\"odd\"].Left loads as another value");
        AssertNamed<Setting>(() => new(), new Setting<int>(1), "is a Setting<Int32>, but loads as Setting");
        AssertNamed(() => new HashSet<string>(), new(StringComparer.OrdinalIgnoreCase), "loads with another comparer");
        AssertNamed(() => 0.0, double.NaN, "State.odd cannot be saved");
    }

    [Fact]
    public void The_last_entry_may_not_be_the_object_of_the_first()
    {
        List<Box<int>> boxes = [.. Enumerable.Range(0, Entries).Select(_ => new Box<int>())];
        StateHolder<List<Box<int>>> machine = new(boxes);
        machine.TakeSnapshot();

        boxes.Add(boxes[0]);

        Assert.Matches("shared Box<Int32>", Assert.Throws<LossySnapshotException>(machine.TakeSnapshot).Message);
    }

    [Fact]
    public void Time_that_passes_before_the_check_is_no_loss()
    {
        StateHolder<Lease> machine = new(new(), LargeJson.Default);
        using ISnapshotSource source = ((IStateMachine)machine).Capture()!;

        Lease.Now += TimeSpan.FromSeconds(5);

        Assert.Equal("""{"Created":"00:00:00","AgeSeconds":0}"""u8, source.ReadAll(100));
    }

    [Fact]
    public void Values_are_compared_with_preserved_references()
    {
        StateHolder<Loan> machine = new(new(), GraphJson.Default);
        machine.TakeSnapshot();

        machine.Value.Repay();

        Assert.Throws<LossySnapshotException>(machine.TakeSnapshot);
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

    private record Setting;

    private sealed record Setting<T>(T Value) : Setting;

    private sealed record Profile(List<Setting> Settings);

    // Its setter does not accept every value that it can have.
    private sealed class Loan
    {
        private int _left;

        public int Left
        {
            get => _left;
            set => _left = Math.Max(0, value);
        }

        public Loan Repay()
        {
            _left--;
            return this;
        }
    }

    private sealed class Lease
    {
        public static TimeSpan Now { get; set; }

        public TimeSpan Created { get; set; }

        public long AgeSeconds => (long)(Now - Created).TotalSeconds;
    }

    [JsonSourceGenerationOptions(ReferenceHandler = JsonKnownReferenceHandler.Preserve), JsonSerializable(typeof(Loan))]
    private sealed partial class GraphJson : JsonSerializerContext;

    [JsonSerializable(typeof(Lease)), JsonSerializable(typeof(List<Probe>))]
    [JsonSerializable(typeof(Dictionary<string, Label>)), JsonSerializable(typeof(ConcurrentDictionary<string, Label>))]
    [JsonSerializable(typeof(Dictionary<string, Loan>)), JsonSerializable(typeof(Dictionary<string, Setting>))]
    [JsonSerializable(typeof(Dictionary<string, HashSet<string>>)), JsonSerializable(typeof(ImmutableList<Setting>))]
    [JsonSerializable(typeof(Box<Setting>)), JsonSerializable(typeof(Profile))]
    [JsonSerializable(typeof(Dictionary<string, double>)), JsonSerializable(typeof(Dictionary<string, string>))]
    private sealed partial class LargeJson : JsonSerializerContext;
}
