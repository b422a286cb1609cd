using System.Runtime.CompilerServices;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Both engines refuse a member of release 0.13.0 or earlier. <c>TooOldScriptTests</c> has the other cases.</summary>
public sealed class TooOldTests
{
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_member_gets_entries_only_after_its_upgrade(string engine)
    {
        LoopbackHub hub = new();
        StrongBox<string?> oldName = new();
        await using LocalCluster cluster = await TestBed.StartAsync(
            stateMachine: _ => new SumMachine(), configure: options =>
            {
                TestBed.KeepDeadServers(options);
                TestBed.Connect(options, hub, message => message.Body is Announcement said && IsOld(said.Name)
                    ? ServerMessage.Of(said with { CommandLevel = ClusterCommand.OldestLevel - 1 })
                    : message);
            },
            engine: engine);
        (LocalServer leader, _) = await cluster.StabilizeAsync();
        LocalServer[] followers = [.. cluster.Servers.Where(server => server != leader)];

        Volatile.Write(ref oldName.Value, followers[0].Name);
        await Wait.ForEventAsync(one => one.Event.Code.Reason == ReasonCode.OlderRelease);
        await Wait.UntilAsync(() => followers[0].Status.Leader.IsNone);
        LogIndex first = await TestBed.AddAsync(leader, times: 1);
        LogIndex last = await TestBed.AddAsync(leader, times: 20);
        await Wait.UntilAsync(() => followers[1].Status.Applied >= last);
        Assert.True(followers[0].Status.Applied < first);

        Volatile.Write(ref oldName.Value, null);
        await Wait.UntilAsync(() => followers[0].Status.Applied >= last);

        bool IsOld(string name) => string.Equals(name, Volatile.Read(ref oldName.Value), StringComparison.Ordinal);
    }
}
