using RaftSim.Autopilot;
using RaftSim.Server;
using RaftSim.Storage;
using RaftSim.Wire;

namespace RaftSim.Core.Tests.Server;

/// <summary>
/// The replicated state under an engine that applies one command after the other, as a third-party engine would.
/// </summary>
public sealed class ReplicatedStateTests
{
    private static readonly CommandId _id = new(new("s1"), 2, 3);
    private static readonly byte[] _membership = [1, 2, 3];

    private readonly ReplicatedState _state = new();
    private readonly ByteMachine _machine = new();
    private readonly SessionMachine _sessions;
    private ulong _index;

    public ReplicatedStateTests() => _sessions = new SessionMachine(_machine);

    [Fact]
    public void A_user_command_goes_to_the_state_machine()
    {
        UserCommand command = new(new byte[] { 7 }) { Id = _id, Time = new(5) };

        Assert.Equal(CommandEffect.ForStateMachine, _state.Apply(command, new(8), new(2), out AppliedEntry entry));

        // This log has not recorded that all servers keep null bytes.
        Assert.Equal(new AppliedEntry(new(8), new(2), new(5), _id, command.Payload) { PrecedesNullBytes = true }, entry);
    }

    [Fact]
    public void A_session_command_carries_the_cluster_time()
    {
        _state.Apply(Keep(9), new(1), new(1), out _);

        Assert.Equal(CommandEffect.ForStateMachine, _state.Apply(Keep(4), new(2), new(2), out AppliedEntry entry));

        Assert.Equal(Duration.Seconds(9), entry.Session!.ClusterTime);
        Assert.Equal(Duration.Seconds(9), _state.Cluster.ClusterTime);
    }

    // The engine learns whether settings were written, which is its answer to a check-and-set.
    [Fact]
    public void Settings_are_written_or_kept()
    {
        Assert.Equal(CommandEffect.SettingsKept, Apply(Set(1, cas: 0)));
        Assert.Equal(CommandEffect.SettingsWritten, Apply(Initialize(2)));
        Assert.Equal(CommandEffect.SettingsKept, Apply(Initialize(3)));
        Assert.Equal(CommandEffect.SettingsKept, Apply(Set(4, cas: 1)));
        Assert.Equal(CommandEffect.SettingsWritten, Apply(Set(5, cas: 2)));
        Assert.Equal(CommandEffect.SettingsWritten, Apply(Set(6, cas: null)));

        Assert.Equal((6UL, 2UL, 6UL),
            (_state.Cluster.Autopilot!.MaxTrailingLogs, _state.Cluster.CreateIndex.Value, _state.Cluster.ModifyIndex.Value));
    }

    [Fact]
    public void A_snapshot_restores_everything_as_of_its_capture()
    {
        for (ulong seed = 1; seed <= 200; seed++)
        {
            ReplicatedStateTests origin = new();
            Prng prng = new(seed);
            origin.ApplyMany(prng, 30);
            byte[] expected = origin.Content(1_000);
            using ISnapshotSource source = origin._state.Capture(origin._sessions, new(12), _membership)!;
            origin.ApplyMany(prng, 10);
            byte[] content = source.ReadAll(1 + (int)prng.Below(50));

            ReplicatedStateTests copy = new();
            copy.ApplyMany(prng, 5);
            using ReplicatedStateSink restore = copy._state.BeginRestore(copy._sessions);
            foreach (byte[] piece in content.Chunk(1 + (int)prng.Below(50)))
            {
                restore.Write(piece);
            }

            restore.Commit();
            Assert.Equal(expected, content);
            Assert.Equal(expected, copy.Content(1_000));
            Assert.Equal(new LogIndex(12), restore.Manifest!.ConfigurationIndex);
            Assert.Equal(_membership, restore.Manifest.Configuration.ToArray());
        }
    }

    [Fact]
    public void The_content_of_a_snapshot_is_the_stored_one()
    {
        ApplyMany(new Prng(1), 20);
        ClusterState cluster = _state.Cluster;
        SnapshotManifest manifest = new(
            new(12), _membership, cluster.Autopilot, cluster.CreateIndex, cluster.ModifyIndex, cluster.ClusterTime);
        using ISnapshotSource sessions = _sessions.Capture()!;

        Assert.Equal([.. SnapshotPrefix.Of(SnapshotMap.Encode(manifest)), .. sessions.ReadAll(100)], Content(100));
    }

    [Fact]
    public void A_truncated_snapshot_changes_nothing()
    {
        ApplyMany(new Prng(2), 20);
        byte[] content = Content(100);
        int beforeMachine = content.Length - _machine.State.Length;
        for (int length = 0; length < beforeMachine; length++)
        {
            ReplicatedStateTests copy = new();
            copy.ApplyMany(new Prng(3), 9);
            byte[] before = copy.Content(100);
            using (ReplicatedStateSink restore = copy._state.BeginRestore(copy._sessions))
            {
                restore.Write(content.AsSpan(0, length));
                Assert.Throws<InvariantException>(restore.Commit);
            }

            Assert.Equal(before, copy.Content(100));
        }
    }

    [Fact]
    public void A_state_machine_that_cannot_commit_keeps_the_cluster_as_it_was()
    {
        Apply(Initialize(1));
        byte[] content = Content(100);
        Apply(Set(2, cas: null));
        using ReplicatedStateSink restore = _state.BeginRestore(_sessions);
        restore.Write(content);
        _machine.FailsIn = "commit";

        Assert.Throws<InvalidOperationException>(restore.Commit);

        Assert.Equal(2UL, _state.Cluster.Autopilot!.MaxTrailingLogs);
    }

    [Fact]
    public void An_absurd_length_is_reported_as_corruption()
    {
        using ReplicatedStateSink restore = _state.BeginRestore(_sessions);

        InvariantException fault = Assert.Throws<InvariantException>(() => restore.Write([0xff, 0xff, 0xff, 0xff, 1]));

        Assert.Equal("the snapshot's manifest cannot have -1 bytes", fault.Message);
    }

    [Fact]
    public void A_state_machine_without_snapshot_support_gives_no_snapshot()
    {
        _machine.TakesSnapshots = false;

        Assert.Null(_state.Capture(_sessions, default, default));
    }

    private CommandEffect Apply(ClusterCommand command)
    {
        CommandEffect effect = _state.Apply(command, new(++_index), new(1), out AppliedEntry entry);
        if (effect == CommandEffect.ForStateMachine)
        {
            _sessions.Apply(entry);
        }

        return effect;
    }

    private void ApplyMany(Prng prng, int commands)
    {
        for (int i = 0; i < commands; i++)
        {
            ulong session = 1 + prng.Below(_index + 1);
            SessionUse use = new(
                prng.Chance(1, 3) ? SessionVerb.Open : SessionVerb.Propose,
                new SessionNumber(new(session), 1 + prng.Below(3), 1),
                Duration.Seconds(20),
                Duration.Seconds((long)_index));
            byte[] payload = [(byte)prng.Below(256)];
            Apply(prng.Below(4) switch
            {
                0 => Set(prng.Below(100), cas: null),
                1 => new UserCommand(payload) { Id = _id, Time = default },
                _ => new SessionCommand(use, payload) { Id = _id, Time = default },
            });
        }
    }

    private byte[] Content(int readBytes)
    {
        using ISnapshotSource source = _state.Capture(_sessions, new(12), _membership)!;
        return source.ReadAll(readBytes);
    }

    private static SessionCommand Keep(int seconds) =>
        new(new SessionUse(SessionVerb.Keep, default, default, Duration.Seconds(seconds)), default) { Id = _id, Time = default };

    private static InitializeAutopilotCommand Initialize(ulong trailing) => new(Config(trailing)) { Id = _id, Time = default };

    private static SetAutopilotCommand Set(ulong trailing, ulong? cas) => new(Config(trailing), cas) { Id = _id, Time = default };

    private static AutopilotConfig Config(ulong trailing) => AutopilotConfig.Default with { MaxTrailingLogs = trailing };
}
