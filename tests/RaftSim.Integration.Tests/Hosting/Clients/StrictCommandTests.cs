using System.Text.Json.Serialization;
using FsCheck;
using FsCheck.Fluent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests that every typed way to send a command refuses one that a strict state machine would get otherwise.</summary>
public sealed partial class StrictCommandTests
{
    private static readonly (Checkout Command, string Path)[] _lossy =
    [
        (new(Order: new RushOrder<int>()), "Checkout.Order is a RushOrder"),
        (new(Note: "a\uD83D"), "Checkout.Note has half of a surrogate pair"),
        (new(Payer: new() { Name = "a" }), "Checkout.Payer.Name loads as another value"),
    ];

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task No_client_of_three_servers_sends_a_lossy_command(string engine)
    {
        await using LocalCluster cluster =
            await TestBed.StartAsync(3, null, new LoopbackHub(), static _ => new Till(), TestBed.KeepDeadServers, engine);
        await cluster.WaitForLeaderAsync().DefaultTimeout();
        IRaftClient<Till> client = new RaftClient(cluster.Servers[1]).For(new Till());
        await using IClientSession<Till> session =
            await client.OpenSessionAsync(new() { Time = RunningTime.Clock }).DefaultTimeout();

        await AssertRefusedAsync(command => client.ApplyAsync(command));
        await AssertRefusedAsync(command => client.ApplyWithIndexAsync(command));
        await AssertRefusedAsync(command => session.ApplyAsync(command));
        await AssertRefusedAsync(command => session.ApplyWithIndexAsync(command));
        RaftClient bare = new(cluster.Servers[1]);
        await AssertRefusedAsync(command => bare.ApplyAsync<Checkout, int>(command, TillJson.Default));
        RaftRequestException local = await Assert.ThrowsAsync<RaftRequestException>(
            () => bare.ApplyAsync("""{"At":"2030-01-02T03:04:05+01:00"}"""u8.ToArray()));
        Assert.Contains("Checkout.At is a local time", local.Message, StringComparison.Ordinal);

        // The result counts the applied commands.
        Assert.Equal(1, await session.ApplyAsync(new Checkout(new(), "me")).DefaultTimeout());
    }

    [Fact]
    public async Task Injected_clients_and_sessions_refuse_it()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton<TimeProvider>(RunningTime.Clock);
        builder.Services.AddRaftStateMachine<Till>().AddRaftServer(static options =>
        {
            options.Name = "s1";
            options.Ephemeral = true;
            TestBed.Configure(options);
        });
        using IHost host = builder.Build();
        await TestBed.StartHostAsync(host);

        await AssertRefusedAsync(command => host.Services.GetRequiredService<IRaftClient<Till>>().ApplyAsync(command));
        await AssertRefusedAsync(command => host.Services.GetRequiredService<IClientSession<Till>>().ApplyAsync(command));
        await host.StopAsync();
    }

    [Fact]
    public void A_fault_test_fails_in_the_same_way() => AssertEach(_lossy, static lossy =>
    {
        FaultTest<Till> test = new FaultTest<Till>(static () => new()).WithCommands(Gen.Constant(lossy.Command));

        Exception scripted = Assert.Throws<ArgumentException>(() => test.Command(lossy.Command));
        Exception generated =
            Assert.ThrowsAny<Exception>(() => test.ToProperty().Check(Config.QuickThrowOnFailure.WithReplay(1, 7)));

        Assert.Contains(lossy.Path, scripted.Message, StringComparison.Ordinal);
        Assert.Contains(lossy.Path, generated.ToString(), StringComparison.Ordinal);
    });

    private static async Task AssertRefusedAsync(Func<Checkout, Task> send)
    {
        foreach ((Checkout command, string path) in NonEmpty(_lossy))
        {
            ArgumentException error = await Assert.ThrowsAsync<ArgumentException>(() => send(command));
            Assert.Contains(path, error.Message, StringComparison.Ordinal);
        }
    }

    private sealed class Till() : TypedStateMachine<int, Checkout, int, int, int>(TillJson.Default, 0)
    {
        protected override int Apply(Checkout command, in AppliedEntry entry) => ++State;
    }

    private sealed record Checkout(Order? Order = null, string? Note = null, Payer? Payer = null, DateTime? At = null);

    private class Order
    {
        public string Item { get; set; } = "";
    }

    // The constructor of the state machine finds every other subclass.
    private sealed class RushOrder<T> : Order;

    private sealed class Payer
    {
        public string Name
        {
            get;
            set => field = $"Dr. {value}";
        } = "";
    }

    [JsonSerializable(typeof(Checkout)), JsonSerializable(typeof(int))]
    private sealed partial class TillJson : JsonSerializerContext;
}
