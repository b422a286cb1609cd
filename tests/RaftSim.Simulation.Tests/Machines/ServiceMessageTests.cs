using System.Buffers;
using System.Text.Json;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Machines;

/// <summary>Tests the failure messages of a service test, with a job queue as the service.</summary>
public sealed class ServiceMessageTests
{
    private static readonly Workload _jobs = Workload.Of(random => [(byte)random.Below(20)]);

    [Theory]
    [InlineData(true, "Possible causes: the snapshot lacks a part of the state, such as a field")]
    [InlineData(false, "order of a Dictionary")]
    public void A_divergence_after_a_restore_names_its_causes(bool lacksField, string cause)
    {
        ServiceTest<Jobs> test = new(() => new Jobs { LacksField = lacksField, UsesOrder = !lacksField }, _jobs);
        string message = Assert.Throws<SimulationFailedException>(() => test.Run(seeds: 5)).Message;
        Assert.Contains(cause, message, StringComparison.Ordinal);
        Assert.DoesNotContain("Capture", message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_divergence_between_versions_names_them() => Assert.Contains(
        "One result is from First with CodeVersion 0, and one from Second with CodeVersion 2. Possible causes: the versions",
        Assert.Throws<SimulationFailedException>(() => Upgrade(addsField: true).Run(seeds: 5)).Message, StringComparison.Ordinal);

    [Fact]
    public void Invariants_work_for_both_versions()
    {
        SortedSet<string> judged = [];
        SimCampaign result = Upgrade(addsField: false)
            .Always("first", (machine, _) => Note("first", machine))
            .Always<Second>("second", (machine, _) => Note("second", machine))
            .Always<Jobs>("both", (machine, _) => Note("both", machine))
            .Run(seeds: 2);

        Assert.Equal(["both First", "both Second", "first First", "second Second"], judged);
        Assert.Matches(@"^2 worlds, 0 failed, .* of virtual time\ncommands: \d+ acknowledged", result.ToString());
        Assert.Matches(@"\nfaults: [a-z-]+ \d+", result.ToString());

        bool Note(string invariant, Jobs machine)
        {
            judged.Add($"{invariant} {machine.GetType().Name}");
            return true;
        }
    }

    private static ServiceTest<First> Upgrade(bool addsField) => new(() => new First(), _jobs)
    {
        Adjust = options => options with { UpgradedStateMachine = () => new Second { AddsField = addsField } },
    };

    // A command adds a job, or removes it. The answer has the next job and the number of commands.
    private class Jobs : SimpleStateMachine
    {
        private HashSet<int> _open = [];
        private int _commands;

        public bool LacksField { get; init; }

        public bool UsesOrder { get; init; }

        public bool AddsField { get; init; }

        public override void Apply(in AppliedEntry entry, IBufferWriter<byte> result)
        {
            if (!_open.Add(entry.Payload.Span[0]))
            {
                _open.Remove(entry.Payload.Span[0]);
            }

            int next = UsesOrder ? _open.FirstOrDefault() : _open.DefaultIfEmpty().Min();
            result.Write(JsonSerializer.SerializeToUtf8Bytes<int[]>(AddsField ? [next, ++_commands, 0] : [next, ++_commands]));
        }

        protected override void Save(IBufferWriter<byte> state) =>
            state.Write(JsonSerializer.SerializeToUtf8Bytes<int[]>([LacksField ? 0 : _commands, .. _open]));

        protected override void Load(ReadOnlyMemory<byte> state)
        {
            int[] saved = JsonSerializer.Deserialize<int[]>(state.Span)!;
            _commands = saved[0];
            _open = [.. saved[1..]];
        }
    }

    private sealed class First : Jobs;

    private sealed class Second : Jobs
    {
        public override int CodeVersion => 2;
    }
}
