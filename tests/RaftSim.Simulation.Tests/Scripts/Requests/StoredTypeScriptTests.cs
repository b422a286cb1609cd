using System.Text.Json.Serialization;
using RaftSim.Raft;
using RaftSim.Server;
using static RaftSim.Simulation.Tests.Scripts.ScriptedCluster;
using static RaftSim.Simulation.Tests.Scripts.TimedCluster;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>Checks each way in which a state or commands reach a version that would misread them.</summary>
public sealed partial class StoredTypeScriptTests : IDisposable
{
    private const string Variable = "RAFTSIM_DROP_MEMBERS";
    private const string Problem = "Reordered.Reader is stored as 0, which this version reads as Admin";
    private const string InSnapshot = $"would misread the snapshot. {Problem}";
    private const string InCommands = $"would misread the commands of the log. {Problem}";

    private static readonly Duration _patience = Duration.Seconds(20);

    private Func<IStateMachine> _version = static () => new Grants<Role, Role>();
    private TimedCluster _cluster = null!;

    private SimWorld World => _cluster.World;

    private int Follower => _cluster.Follower;

    public void Dispose() => Environment.SetEnvironmentVariable(Variable, null);

    [Theory]
    [Seeds(quick: 2)]
    public void A_server_stops_at_its_own_snapshot(ulong seed)
    {
        Form(seed, hasSnapshots: true);

        Deploy<Reordered, Role>(Follower);

        RequireStop(Follower, InSnapshot);
        RequireRollback(Follower);
    }

    [Theory]
    [Seeds(quick: 2)]
    public void A_server_stops_at_the_snapshot_of_its_leader(ulong seed)
    {
        Form(seed, hasSnapshots: true);
        World.Wipe(Follower);

        Deploy<Reordered, Role>(Follower);

        RequireStop(Follower, InSnapshot);
        RequireRollback(Follower);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void A_server_stops_before_it_applies_a_command(bool hasSnapshots, bool isNew)
    {
        Form(seed: 1, hasSnapshots);
        if (isNew)
        {
            World.Wipe(Follower);
        }

        Grants<Role, Reordered> machine = Deploy<Role, Reordered>(Follower);

        RequireStop(Follower, InCommands);
        Assert.Equal(0, machine.Calls);
        RequireRollback(Follower);
    }

    [Fact]
    public void A_server_stops_at_the_commands_of_a_description_that_has_ended_since()
    {
        Form(seed: 1, hasSnapshots: false);
        RollOutTogether<Role, int>();

        Deploy<Role, Reordered>(Follower);

        RequireStop(Follower, InCommands);
    }

    // The follower knows its leader, but not that anything is committed. Its snapshot precedes the first description.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_follower_forwards_no_command_before_it_has_compared_the_types(bool isNew)
    {
        _version = static () => new Grants<Role, int>();
        FormWithLastSnapshot();
        RollOutTogether<Role, Role>();
        _cluster.Rewrites = static (_, message) =>
            message.Kind == ServerMessageKind.Raft ? ServerMessage.Of(message.Raft with { Commit = LogIndex.Zero }) : message;
        if (isNew)
        {
            World.Wipe(Follower);
        }

        Deploy<Role, Reordered>(Follower);
        _cluster.Await(() => World.At(Follower).Node?.Consensus?.Leader.IsNone == false, _patience, "no leader is known");

        _cluster.Send(Follower, Note("1"));
        World.RunFor(Soon);
        _cluster.Rewrites = null;

        RequireStop(Follower, InCommands);
        RequireRollback(Follower, grants: 13);
    }

    [Theory]
    [Seeds(quick: 2)]
    public void A_new_leader_stops_before_it_appends_a_command_and_stops_no_follower(ulong seed)
    {
        Form(seed, hasSnapshots: false);
        _cluster.Candidate = Follower;
        World.Kill(Leader);
        Deploy<Role, Reordered>(Follower);

        _cluster.Await(() => World.At(Follower).Node?.Consensus?.Role == RaftRole.Leader, _patience, "no leader is elected");
        _cluster.Send(Follower, Note("1"));

        RequireStop(Follower, InCommands);
        Deploy<Role, Role>(Leader);
        RequireRollback(Follower);
    }

    [Theory]
    [Seeds(quick: 2)]
    public void An_archive_is_rejected_and_the_state_can_still_be_rebuilt(ulong seed)
    {
        Form(seed, hasSnapshots: false);
        SavedPartReply archive = _cluster.Save();
        _version = static () => new Grants<Reordered, Role>();
        Form(seed, hasSnapshots: false);

        ErrorReply error = _cluster.Ask<ErrorReply>(Leader, new RestoreSnapshotRequest(_cluster.Upload(archive)));

        Assert.Contains(InSnapshot, error.Text, StringComparison.Ordinal);
        Array.ForEach(_cluster.Servers, server => World.At(server).MustFail = true);
        Assert.Equal(ReasonCode.CommandSkipped, _cluster.ReplyTo<ErrorReply>(_cluster.Send(Leader, Note("9")), _patience).Reason);
        RequireGrants(12);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_new_value_deploys_and_rolls_back(bool hasSnapshots)
    {
        Form(seed: 1, hasSnapshots);

        RollOut<Added, Added>();
        RollOut<Role, Role>();

        RequireGrants(18);
    }

    // The variable names only the enum of the new version, so for the old servers it is as if they lacked it.
    [Fact]
    public void An_enum_that_counts_its_values_grows_with_the_variable_in_the_error()
    {
        _version = static () => new Grants<Counted, Counted>();
        Form(seed: 1, hasSnapshots: false);
        Deploy<MoreCounted, MoreCounted>(Follower);
        string error = RequireStop(Follower, "MoreCounted.Count is stored as 2, which this version reads as Owner");

        Environment.SetEnvironmentVariable(Variable, error.Split($"{Variable}=")[1]);
        RollOut<MoreCounted, MoreCounted>();
        RollOut<Counted, Counted>();

        RequireGrants(18);
    }

    [Fact]
    public void The_variable_accepts_no_command_that_has_a_renumbered_value()
    {
        Form(seed: 1, hasSnapshots: false);
        Deploy<Role, Reordered>(Follower);
        Environment.SetEnvironmentVariable(Variable, RequireStop(Follower, "the commands of the log").Split($"{Variable}=")[1]);

        Grants<Role, Reordered> machine = Deploy<Role, Reordered>(Follower);
        _cluster.Await(() => !World.IsUp(Follower), _patience, "the server does not stop");

        Assert.Equal(0, machine.Calls);
        RequireRollback(Follower);
    }

    // A leader whose commands are plain numbers records no description, like one of release 0.14.0. The snapshots stay.
    [Fact]
    public void A_term_without_a_description_ends_the_earlier_one()
    {
        FormWithLastSnapshot();
        RollOutTogether<Role, int>();

        RollOutTogether<Role, Reordered>();

        RequireGrants(14);
    }

    [Fact]
    public void The_description_is_repeated_for_a_member_that_has_left_release_0_14()
    {
        Form(seed: 1, hasSnapshots: false);
        _cluster.Rewrites = (server, message) => server == Follower && message.Body is Announcement announcement
            ? ServerMessage.Of(announcement with { CommandLevel = ClusterCommand.StoredTypesLevel - 1 })
            : message;
        AwaitLevel(ClusterCommand.StoredTypesLevel - 1);
        ClusterState state = World.Node(Follower).State;
        state.RecordTypes(new UserCommand(default) { Id = default, Time = default }, Term.Zero);
        Assert.Null(state.CommandTypes);

        _cluster.Rewrites = null;
        AwaitLevel(ClusterCommand.CurrentLevel);

        Assert.Equal(_cluster.FirstTerm, state.CommandTypes?.Term);

        void AwaitLevel(int level)
        {
            _cluster.Await(() => World.Node(Leader).State.CommonVersion.CommandLevel == level, _patience, "no level is recorded");
            World.RunFor(Soon);
        }
    }

    [Fact]
    public void A_story_with_an_upgrade_fails_with_the_error_of_the_server()
    {
        SimWorld world = new(1, 3, new()
        {
            StateMachine = static () => new Grants<Role, Role>(),
            UpgradedStateMachine = static () => new Grants<Role, Reordered>(),
        });
        world.RunFor(_patience);

        Exception? failure = Record.Exception(() =>
        {
            world.UpgradeStateMachine(0);
            world.RunFor(_patience);
        });

        Assert.Contains(InCommands, failure?.Message, StringComparison.Ordinal);
    }

    // Twelve commands have granted Reader.
    private void Form(ulong seed, bool hasSnapshots, ulong entries = 5)
    {
        _cluster = new(seed);
        _cluster.Form(
            options => hasSnapshots ? options with { SnapshotEntries = entries, TrailingEntries = 0 } : options,
            machine: () => _version());
        for (int i = 0; i < 12; i++)
        {
            _cluster.Write("0");
            World.RunFor(Soon);
        }
    }

    // The snapshots cover all commands, and no server takes another one after its restart.
    private void FormWithLastSnapshot()
    {
        Form(seed: 1, hasSnapshots: true, entries: 1);
        foreach (SimServer server in _cluster.Servers.Select(World.At))
        {
            server.Options = server.Options with { SnapshotEntries = 1_000 };
        }
    }

    private Grants<TStored, TSent> Deploy<TStored, TSent>(int server)
        where TStored : struct, Enum
        where TSent : struct
    {
        _version = static () => new Grants<TStored, TSent>();
        _cluster.Restart(server);
        World.At(server).MustFail = true;
        return (Grants<TStored, TSent>)World.StateMachine(server);
    }

    // Each server leads once with the version, and takes a command.
    private void RollOut<TStored, TSent>()
        where TStored : struct, Enum
        where TSent : struct
    {
        foreach (int server in new[] { Follower, _cluster.Other, Leader })
        {
            Deploy<TStored, TSent>(server);
            World.RunFor(Soon * 4);
            _cluster.Ask<TransferLeadershipReply>(server, new TransferLeadershipRequest(World.Node(server).Id.Value, null));
            _cluster.Candidate = server;
            _cluster.ReplyTo<CommandReply>(_cluster.Send(server, Note("0")), _patience);
        }
    }

    private void RollOutTogether<TStored, TSent>()
        where TStored : struct, Enum
        where TSent : struct
    {
        Array.ForEach(_cluster.Servers, server => Deploy<TStored, TSent>(server));
        _cluster.AwaitLeader();
        _cluster.Write("0");
        World.RunFor(Soon);
    }

    private string RequireStop(int server, string problem)
    {
        List<ServerEvent> events = _cluster.EventsOf(server);
        _cluster.Await(() => !World.IsUp(server), _patience, $"server {server} does not stop");
        string error = events.Single(static one => one.Kind == ServerEventKind.Fatal).Text;
        Assert.Contains(problem, error, StringComparison.Ordinal);
        return error;
    }

    private void RequireRollback(int server, int grants = 12)
    {
        Deploy<Role, Role>(server);
        _cluster.AwaitLeader();
        RequireGrants(grants);
    }

    private void RequireGrants(int count) => AssertEach(_cluster.Servers, server => Assert.Equal(
        Note($"{count}").Payload.ToArray(),
        _cluster.ReplyTo<QueryReply>(_cluster.Send(server, new QueryRequest(Note("0").Payload)), _patience).Result.ToArray()));

    private enum Role { Reader, Admin, Failing = 9 }

    private enum Reordered { Admin, Reader, Failing = 9 }

    private enum Added { Reader, Admin, Owner, Failing = 9 }

    private enum Counted { Reader, Admin, Count }

    private enum MoreCounted { Reader, Admin, Owner, Count }

    // It keeps a Reader for each command, and returns their number.
    private sealed class Grants<TStored, TSent>() : TypedStateMachine<List<TStored>, TSent, int, int, int>(GrantJson.Default, [])
        where TStored : struct, Enum
        where TSent : struct
    {
        public override string SnapshotName => "grants";

        [JsonIgnore]
        public int Calls { get; private set; }

        protected override int Apply(TSent command, in AppliedEntry entry)
        {
            Calls++;
            State.Add(Enum.Parse<TStored>(nameof(Role.Reader)));
            return command is Role.Failing ? throw new InvalidOperationException("no such role") : State.Count;
        }

        protected override int Query(int query) => State.Count;
    }

    [JsonSerializable(typeof(List<Role>)), JsonSerializable(typeof(List<Reordered>)), JsonSerializable(typeof(List<Added>))]
    [JsonSerializable(typeof(List<Counted>)), JsonSerializable(typeof(List<MoreCounted>)), JsonSerializable(typeof(int))]
    private sealed partial class GrantJson : JsonSerializerContext;
}
