using System.Reflection;
using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>
/// Tests that checkers have their own logic. A checker that called the code it checks would share its bugs.
/// </summary>
public sealed class IndependentCheckerTests
{
    // The members that checkers may call. They look up or decode the data of a server, or ask the user's state machine.
    // The digests only compare the members of a user's state.
    private static readonly string[] _lookUps =
    [
        "AbsentServer.get_JoinedAs",
        "AclRecordTable.get_All",
        "AppliedEntry.CommandFor", "AppliedEntry.get_SentCommand",
        "AutopilotState.Find",
        "Configuration.Contains", "Configuration.IsVoter", "Configuration.TryFind", "Configuration.get_Servers",
        "ConfiguredServer.get_JoinedAs",
        "Digest.OfState",
        "Divergence.get_IsDetected", "Divergence.get_IsVersionSkew",
        "IConsensus.get_Status",
        "IDiskStateMachine.get_DurableIndex",
        "IObservedLog.EntryAt", "IObservedLog.TermAt", "IObservedLog.get_UnloadedThrough",
        "ISnapshotSink.Commit", "ISnapshotSink.Write",
        "IStateMachine.BeginRestore", "IStateMachine.Capture", "IStateMachine.GetStateChecksum",
        "IStateMachine.RequiredVersion", "IStateMachine.get_CodeVersion",
        "IStateMachine.get_IsAddedLater",
        "ServerInput.get_Envelope",
        "ServerMessage.get_Raft",
        "ServerNode.get_AutopilotState", "ServerNode.get_Cluster", "ServerNode.get_Consensus", "ServerNode.get_Disk",
        "ServerNode.get_Divergence", "ServerNode.get_Id",
        "ServerNode.get_IsReadyToStop", "ServerNode.get_IsRecordingStop", "ServerNode.get_IsRestoring",
        "ServerNode.get_IsStarted",
        "ServerNode.get_State",
        "SessionMachine.IsForMachine", "SessionMap.Decode", "SimpleStateMachine.StateToJson",
        "SimpleStateMachine.get_CheckedState", "SnapshotMap.Decode", "StateDigester.FindChanged",
        "WireCodec.DecodeCommand", "WireDecoder.DecodeCommand",
    ];

    private static readonly string[] _checkedNamespaces =
        ["RaftSim.Autopilot", "RaftSim.Membership", "RaftSim.Raft", "RaftSim.Server", "RaftSim.Storage", "RaftSim.Wire"];

    // No checker uses logic of the engines that it checks, and the list above contains no unused member.
    [Fact]
    public void Checkers_do_not_use_the_logic_that_they_check()
    {
        IEnumerable<Type> checkers =
            typeof(SimWorld).Assembly.GetTypes().Where(type => type.Namespace == "RaftSim.Simulation.Checkers");
        string[] used = [.. CallScanner.LogicUsed(checkers, _checkedNamespaces)];
        Assert.True(_lookUps.SequenceEqual(used), string.Join(", ", used.Except(_lookUps).Concat(_lookUps.Except(used))));
    }

    [Fact]
    public void A_call_to_checked_logic_is_detected()
    {
        Type[] closures = typeof(BadChecker).GetNestedTypes(BindingFlags.NonPublic);
        Assert.Equal(
            ["Configuration.get_Quorum", "ServerTraits.IsReadReplica", "UpgradeVersion.Compare", "UpgradeVersion.Parse"],
            CallScanner.LogicUsed([typeof(BadChecker), .. closures], _checkedNamespaces));
    }

    private static class BadChecker
    {
        public static int Quorum(Configuration configuration) => configuration.Quorum + configuration.VoterCount;

        public static int Replicas(AutopilotServer[] servers) => servers.Count(ServerTraits.IsReadReplica);

        public static bool IsNewest(UpgradeVersion version, AutopilotServer[] servers) => Array.TrueForAll(
            servers, other => UpgradeVersion.Compare(UpgradeVersion.Parse(other.Version), version) <= 0);
    }
}
