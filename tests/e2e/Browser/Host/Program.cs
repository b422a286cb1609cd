// A program that serves the web UI under a path prefix. Unlike raftsim's, its state machine can diverge and throw.
using BrowserHost;
using RaftSim.Http;
using RaftSim.Runtime;
using RaftSim.Server;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
Counter counter = new();
builder.Services.AddSingleton<IStateMachine>(counter);
builder.Services.AddRaftServer(builder.Configuration.GetSection("Raft"));

WebApplication app = builder.Build();
app.MapPost("/count", (RaftClient raft) => ApplyAsync(raft, 1));
app.MapPost("/fail", (RaftClient raft) => ApplyAsync(raft, Counter.FailsAt));
app.MapPost("/drift", counter.Drift);
RouteGroupBuilder admin = app.MapGroup("/admin/raft");
admin.MapOperatorApi().AllowAnonymous();
admin.MapOperatorPage().AllowAnonymous();
await app.RunAsync();

static async Task ApplyAsync(RaftClient raft, byte command) => await raft.ApplyAsync(new[] { command });
