// One version of a typed service, with a client that has that version's types.
using DepotHost;
using RaftSim.DotNext;
using RaftSim.Http;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.TestUtilities;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
ConfigurationManager settings = builder.Configuration;
SimpleStateMachine machine = settings["Parcel"] is { } parcel
    ? Depot.With([.. settings["Roles"]!.Split(',').Select(Enum.Parse<TypeRole>)], parcel)
    : new LargeLedger(settings.GetValue<int>("Accounts"));
IDepot client = (IDepot)machine;
builder.Services.AddSingleton<IStateMachine>(machine);
builder.Services.AddRaftServer(
    settings.GetSection("Raft"), options => options.Engine = settings["Engine"] is "dotnext" ? new DotNextEngine() : null);
builder.Services.AddHealthChecks().AddRaft();

WebApplication app = builder.Build();
app.MapPut("/parcels", async (ClientSession session) => Results.Bytes(await session.ApplyAsync(client.CommandFor(1))));
app.MapPut("/parcels/no-session", async (RaftClient raft) => Results.Bytes(await raft.ApplyAsync(client.CommandFor(1))));
app.MapGet("/total", async (RaftClient raft) => client.ReadTotal(await raft.QueryAsync(client.QueryForTotal())));
app.MapHealthChecks("/ready");
app.MapOperatorApi().AllowAnonymous();
await app.RunAsync();
