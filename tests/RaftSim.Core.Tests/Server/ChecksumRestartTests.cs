using System.Buffers;
using System.Text.Json.Serialization;
using Google.Protobuf;
using RaftSim.Core.Tests.Raft;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Wire;
using Proto = RaftSim.Wire.Proto;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests the restarts of the running checksum, its format 2, and what release 0.14.0 makes of both.</summary>
public sealed partial class ChecksumRestartTests
{
    private static readonly Configuration _three =
        new([TestCluster.Configured(1), TestCluster.Configured(2), TestCluster.Configured(3)]);

    private static readonly RunningChecksum _fromState =
        new(new(5), new(9), 1) { HighestVersion = 2, OmitsRepeats = true, StartState = new(3, 4) };

    // Snapshots have these bytes. Release 0.14.0 finds only the first field in them, and so a checksum that has not started.
    [Fact]
    public void Format_2_is_stored_beside_the_fields_of_format_1()
    {
        byte[] stored = Convert.FromHexString("1009E00802EA081D0805110100000000000000190300000000000000210400000000000000");
        Assert.Equal(stored, ChecksumMap.To(_fromState).ToByteArray());
        Assert.Equal(_fromState, ChecksumMap.From(Proto.RunningChecksum.Parser.ParseFrom(stored)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_sample_round_trips(bool flag)
    {
        RunningChecksum results = _fromState with { OmitsRepeats = flag, StartState = null };
        ChecksumSample sample = new(results, null, 0) { IsFromSnapshot = flag, CanRestartFromState = !flag };
        Assert.Equal(sample, ChecksumMap.From(ChecksumMap.To(sample)));
    }

    // A server of 0.14.0 restarts its checksum at the same entry, and goes on counting repeated results.
    [Fact]
    public void Checksums_of_different_formats_are_not_compared() =>
        Assert.Null(_fromState.AgreesWith(new(_fromState.Since, _fromState.Through, 2)));

    [Theory]
    [InlineData(ClusterCommand.ChecksumRestartLevel - 1, false)]
    [InlineData(ClusterCommand.ChecksumRestartLevel, true)]
    public void A_change_of_the_common_version_uses_the_format_that_all_members_have(int level, bool isFormat2)
    {
        ReplicatedState state = new();
        InitializeAutopilotCommand first = new(new()) { Id = default, Time = default, CommonVersion = new(level, 0) };
        state.Apply(first, new(1), new(1), out _);
        state.Apply(first with { CommonVersion = new(level, 1) }, new(2), new(1), out AppliedEntry entry);
        Assert.Equal(isFormat2 ? ChecksumRestart.Empty : ChecksumRestart.InFirstFormat, entry.ChecksumRestart);
    }

    [Fact]
    public void A_verdict_of_an_older_leader_is_accepted()
    {
        SessionMachine machine = new(new Numbers([1]));
        ChecksumSample own = SampleAfter(machine, ChecksumRestart.None);
        Assert.Equal(1, own.Results.HighestVersion);
        ChecksumSample returned = new(new(own.Results.Since, own.Index, own.Results.Sum), own.State, own.Format);

        ChecksumPoll poll = new(new(returned, new(own.Index, IsTie: false)), default, Duration.Zero);
        Assert.True(machine.Checksums.Poll(poll).Divergence.IsDetected);
    }

    [Fact]
    public void A_large_state_is_compared_only_after_a_restart_from_the_state()
    {
        int[] large = new int[600_000];
        Assert.True(Compare(ChecksumRestart.Empty, [1, .. large]));
        Assert.False(Compare(ChecksumRestart.FromState, [1, .. large]));
        Assert.True(Compare(ChecksumRestart.FromState, [0, .. large]));

        bool? Compare(ChecksumRestart restart, int[] other) =>
            SampleAfter(new(new Numbers([0, .. large])), restart).AgreesWith(SampleAfter(new(new Numbers(other)), restart));
    }

    // Their JSON may lack a part of the data, or have one that differs on purpose.
    [Fact]
    public void A_class_with_its_own_format_or_checksum_does_not_restart_from_its_state()
    {
        int[] large = new int[600_000];
        Assert.True(SampleAfter(new(new Numbers(large)), ChecksumRestart.None).CanRestartFromState);
        foreach (Numbers machine in (Numbers[])[new OwnFormat(large), new OwnChecksum(large)])
        {
            Assert.False(SampleAfter(new(machine), ChecksumRestart.None).CanRestartFromState);
            Assert.Null(SampleAfter(new(machine), ChecksumRestart.FromState).Results.StartState);
        }
    }

    // A build with another type of state has replayed the restart, so only the results are compared.
    [Fact]
    public void Equal_results_do_not_clear_a_report_about_a_large_state()
    {
        ChecksumSample own = new(_fromState, null, 0);
        Assert.Null(Evaluate(own, own with { Results = _fromState with { StartState = new(7, 8) } }, reportedAt: new(4)));
        Assert.Equal(new(own, default), Evaluate(own, own, reportedAt: new(4)));
    }

    // All three servers run version 1. The versions are those that have computed their checksums.
    [Theory]
    [InlineData(2, 1, 1, false)]
    [InlineData(1, 2, 2, false)]
    [InlineData(2, 2, 2, false)]
    [InlineData(1, 2, 1, true)]
    [InlineData(1, 0, 1, true)]
    public void Only_results_of_the_running_version_stop_a_server(int own, int second, int third, bool refuses)
    {
        ChecksumVerdict? verdict = Evaluate([Sample(1, own), Sample(2, second), Sample(2, third)], default);
        Assert.True(verdict!.Divergence.IsInMinority);
        Assert.Equal(refuses, verdict.Divergence.WithholdsResults);

        static ChecksumSample Sample(ulong sum, int version) =>
            new(new(new(2), new(9), sum) { HighestVersion = version }, null, 0);
    }

    [Fact]
    public void A_rollback_does_not_explain_different_states()
    {
        ChecksumSample own = new(_fromState, State: 7, Format: 1);
        Assert.True(Evaluate(own, own with { State = 8 }, reportedAt: default)!.Divergence.WithholdsResults);
    }

    // A server of an earlier release has applied the last restart, and kept its old checksum in a snapshot.
    [Fact]
    public void Checksums_that_cannot_be_compared_are_restarted_once()
    {
        ServerSamples usual = new([new(_fromState, null, 0)], 2);
        ServerSamples lost = new([new(new(new(2), new(9), 1), null, 0) { IsFromSnapshot = true }], 2);
        Assert.Equal(ChecksumRestart.Empty, ChecksumRestartRule.Decide([usual, usual, lost], 3, false, default));
        Assert.Equal(ChecksumRestart.None, ChecksumRestartRule.Decide([usual, usual, lost], 3, false, lastRestart: new(10)));

        // A member that has not been compared may have diverged.
        Assert.Equal(ChecksumRestart.None, ChecksumRestartRule.Decide([usual, lost], 3, false, default));
    }

    private static ChecksumVerdict? Evaluate(ChecksumSample own, ChecksumSample others, LogIndex reportedAt) =>
        Evaluate([own, others, others], reportedAt);

    private static ChecksumVerdict? Evaluate(ChecksumSample[] samples, LogIndex reportedAt)
    {
        DivergenceDetector detector = new();
        foreach ((int number, ChecksumSample sample) in samples.Index())
        {
            detector.Record(_three.Servers[number].Id, [sample], version: 1);
        }

        return detector.Evaluate(_three.Servers[0].Id, _three, reportedAt, new(1));
    }

    private static ChecksumSample SampleAfter(SessionMachine machine, ChecksumRestart restart)
    {
        AppliedEntry entry = new(new(1), new(1), default, default, "0"u8.ToArray()) { ClusterTime = TimeSpan.FromSeconds(1) };
        machine.Apply(entry);
        machine.Apply(entry with { Index = new(2), ChecksumRestart = restart });
        ChecksumPoll poll = new(null, default, Duration.Zero);
        machine.Checksums.Poll(poll);
        return machine.Checksums.Poll(poll).Samples[0];
    }

    [JsonSerializable(typeof(int[]))]
    private sealed partial class NumbersJson : JsonSerializerContext;

    private class Numbers(int[] state) : TypedStateMachine<int[], int, int, int, int>(NumbersJson.Default, state)
    {
        public override int CodeVersion => 1;

        protected override int Apply(int command, in AppliedEntry entry) => command;
    }

    private sealed class OwnChecksum(int[] state) : Numbers(state)
    {
        public override ulong? GetStateChecksum() => null;
    }

    private sealed class OwnFormat(int[] state) : Numbers(state)
    {
        protected override void Save(IBufferWriter<byte> state) => state.Write(BitConverter.GetBytes(State.Length));

        protected override void Load(ReadOnlyMemory<byte> state) => State = new int[BitConverter.ToInt32(state.Span)];
    }
}
