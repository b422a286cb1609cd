using RaftSim.Http;
using RaftSim.Runtime;

// Run the program once with the arguments "init DIRECTORY", at the first installation, to ask for a new cluster.
if (args is ["init", var folder])
{
    Console.WriteLine(ServerHost.InitCluster(folder) ? "A new cluster is requested." : "The directory already has a cluster.");
    return;
}

var builder = WebApplication.CreateBuilder(args);
builder.Services.AddRaftStateMachine<SeatMachine>();
builder.Services.AddRaftServer(builder.Configuration.GetSection("Raft"));
builder.Services.AddLeaderJob<Reaper>();
builder.Services.AddSingleton<BoxOffice>();
builder.Services.AddSingleton<SeatApi>();
builder.Services.AddHealthChecks().AddRaft();

// The management token may do everything, and creates the other tokens. Without its file, the program does not start.
string secret = File.ReadAllText(builder.Configuration.GetRequiredSection("ManagementTokenFile").Value!).Trim();
builder.Services.Configure<OperatorApiOptions>(api =>
{
    api.Access.Enabled = true;
    api.Access.Tokens.Add(new AccessToken { Name = "management", Secret = secret, IsManagement = true });
});

var app = builder.Build();
app.MapApiPaths(app.Services.GetRequiredService<SeatApi>().Paths);
app.MapOperatorApi();
app.MapOperatorPage();

// An ordinary endpoint of ASP.NET Core checks no token. Add those that need one to SeatApi.
app.MapHealthChecks("/ready");
app.MapHealthChecks("/live", new() { Predicate = _ => false });
app.Run();
