using System.Text;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>Idempotency keys and servers of release 0.13.0 never meet in one cluster.</summary>
public sealed class KeyUpgradeScriptTests : FormedClusterTests
{
    private const int Joiner = 3;

    private static ProposeRequest Keyed => ScriptedCluster.Note("pay") with { Key = new("a") };

    [Theory]
    [Seeds]
    public void A_key_is_refused_until_every_member_is_upgraded(ulong seed)
    {
        Form(seed);
        Downgrade(Follower);

        RequireUpgrade(Cluster.Ask<ErrorReply>(Asked, Keyed));
        Cluster.Ask<CommandReply>(Asked, ScriptedCluster.Note("without a key"));

        World.Network.Rewrite = null;
        World.RunFor(Cluster.Interval + Soon);
        Assert.Equal(Cluster.Ask<CommandReply>(Asked, Keyed).Index, Cluster.Ask<CommandReply>(Follower, Keyed).Index);
    }

    [Theory]
    [Seeds]
    public void A_key_is_not_forwarded_to_an_older_leader(ulong seed)
    {
        Form(seed);
        Downgrade(Leader);

        RequireUpgrade(Cluster.Ask<ErrorReply>(Follower, Keyed));
    }

    [Theory]
    [Seeds]
    public void An_older_server_is_not_admitted_after_a_key(ulong seed)
    {
        Form(seed);
        Cluster.Ask<CommandReply>(Asked, Keyed);
        Cluster.Transfer(Leader, Follower);
        Downgrade(Joiner);
        Array.ForEach([ReasonCode.OlderRelease, ReasonCode.Rejected], Cluster.Expect);

        Cluster.Start(Joiner, [Joiner], options => options with { Join = [World.AddressOf(Follower)] });
        World.RunFor(Cluster.Interval * 3);

        Assert.False(Cluster.IsConfigured(Joiner, Follower));
        Assert.Contains(World.ServerEvents, static one => one.Code.Reason == ReasonCode.OlderRelease);
    }

    [Theory]
    [Seeds]
    public void A_refused_command_keeps_no_older_server_out(ulong seed)
    {
        Form(seed);
        ProposeRequest invalid = ScriptedCluster.Note(NotesMachine.Malformed) with { Key = new("a") };
        Assert.Equal(ReasonCode.CommandRefused, Cluster.Ask<ErrorReply>(Asked, invalid).Reason);
        Assert.True(Cluster.Ask<ErrorReply>(Leader, Keyed with { RequiredVersion = 2 }).AwaitsUpgrade);
        Downgrade(Joiner);

        Cluster.Start(Joiner, [Joiner], options => options with { Join = [World.AddressOf(Leader)] });
        World.RunFor(Cluster.Interval * 3);

        Assert.True(Cluster.IsConfigured(Joiner, Leader));
    }

    [Theory]
    [Seeds]
    public void A_state_with_keys_is_not_restored_beside_an_older_member(ulong seed)
    {
        Form(seed);
        Cluster.Ask<CommandReply>(Asked, Keyed);
        SavedPartReply saved = Cluster.Ask<SavedPartReply>(Leader, new SaveSnapshotRequest(Stale: false));
        Form(seed);
        Downgrade(Follower);

        RestoreSnapshotRequest begin = new(new(RestoreVerb.Begin), Encoding.UTF8.GetBytes(saved.StateMachine));
        LogIndex id = Cluster.Ask<CommandReply>(Leader, begin).Index;
        Cluster.Ask<CommandReply>(Leader, new RestoreSnapshotRequest(new(RestoreVerb.Write, id), saved.Content));

        RequireUpgrade(Cluster.Ask<ErrorReply>(Leader, new RestoreSnapshotRequest(new(RestoreVerb.Verify, id, 1))));
    }

    private static void RequireUpgrade(ErrorReply error)
    {
        Assert.Equal((ServerErrorKind.Refused, true), (error.Kind, error.AwaitsUpgrade));
        Assert.EndsWith("upgrade it first", error.Text, StringComparison.Ordinal);
    }

    private void Downgrade(int server)
    {
        Cluster.AlterAnnouncements(
            (from, _, said) => from == server ? said with { CommandLevel = ClusterCommand.IdempotencyKeysLevel - 1 } : said);
        World.RunFor(Cluster.Interval + Soon);
    }
}
