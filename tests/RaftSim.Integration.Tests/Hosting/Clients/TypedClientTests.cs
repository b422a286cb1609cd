using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests the client that is bound to the types of a state machine.</summary>
public sealed class TypedClientTests
{
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task One_registration_gives_commands_sessions_queries_and_watches(string engine)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddCommandLine(
            ["--Raft:Name=s1", "--Raft:Ephemeral=true", $"--Raft:Engine={engine.ToUpperInvariant()}"]);
        builder.Services.AddSingleton<TimeProvider>(RunningTime.Clock);
        builder.Services.AddRaftStateMachine<Cashbook>().AddRaftServer(builder.Configuration.GetSection("Raft"), options =>
        {
            TestBed.Configure(options);
            Assert.Equal(engine, options.EngineName);
        });
        using IHost host = builder.Build();
        await TestBed.StartHostAsync(host);
        IRaftClient<Cashbook> book = host.Services.GetRequiredService<IRaftClient<Cashbook>>();
        IClientSession<Cashbook> shared = host.Services.GetRequiredService<IClientSession<Cashbook>>();

        (Receipt first, LogIndex index) = await shared.ApplyWithIndexAsync(new Credit(5));
        Receipt second = await book.ApplyAsync(new Debit(2));
        await using (IClientSession<Cashbook> own = await book.OpenSessionAsync())
        {
            Assert.Equal(4, (await own.ApplyAsync(new Credit(1))).Balance);
        }

        Assert.Equal(new Receipt(5, index.Value), first);
        Assert.Equal([second], (await book.WatchAsync<Receipt>(index).FirstAsync()).Events);
        Assert.Equal((4, 4), (await book.QueryAsync("balance"), await book.QueryStaleAsync("balance")));
        await host.StopAsync();
    }

    [Fact]
    public void A_missing_server_is_named()
    {
        using ServiceProvider services = new ServiceCollection().AddRaftStateMachine<Cashbook>().BuildServiceProvider();

        Exception error = Assert.Throws<InvalidOperationException>(services.GetRequiredService<IRaftClient<Cashbook>>);

        Assert.Equal("AddRaftStateMachine needs AddRaftServer", error.Message);
    }
}
