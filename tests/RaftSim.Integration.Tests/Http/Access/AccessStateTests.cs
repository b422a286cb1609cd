using RaftSim.Http.Access;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Http.Access;

/// <summary>Tests a server's copy of the tokens and policies.</summary>
[Deterministic]
public sealed class AccessStateTests
{
    [Fact]
    public void A_deleted_policy_grants_nothing()
    {
        const string Rules = """
            operator { policy = "read" }
            namespace "default" { variables { path "*" { capabilities = ["read"] } } }
            """;
        byte[] policy = AclRecordCodec.Serialize(StoredPolicy.Of("", Rules, job: null));
        ClusterRecord record = new(AclRecordCodec.PolicyPrefix + "ops", policy, new(1), new(1));
        AccessState stored = AccessState.None.With(record, restoreIndexOffset: 0);

        AccessState deleted = stored.Without(record.Name);

        Assert.Equal((1, 1), (stored.Rules.Count, stored.Paths.Count));
        Assert.Equal((0, 0), (deleted.Rules.Count, deleted.Paths.Count));
    }
}
