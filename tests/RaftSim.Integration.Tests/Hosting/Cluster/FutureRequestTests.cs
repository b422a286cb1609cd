using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>A request that states a higher level than the servers have announced needs no check of its own.</summary>
public sealed class FutureRequestTests
{
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Leader_and_followers_refuse_it(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(hub: new(), engine: engine);
        await cluster.StabilizeAsync();
        foreach (LocalServer server in cluster.Servers)
        {
            ErrorReply refusal = Assert.IsType<ErrorReply>(await server.RequestAsync(new FutureRequest()).DefaultTimeout());
            Assert.Matches($@"^(?!{server.Name})s\d runs version .*, which cannot do this: upgrade it first$", refusal.Text);
        }
    }

    private sealed record FutureRequest : ServerRequest
    {
        public override bool IsWrite => true;

        internal override int Level => ClusterCommand.CurrentLevel + 1;
    }
}
