using RaftSim.Http;
using RaftSim.Runtime;
using static System.Text.Encoding;

// Run the program once with the arguments "init DIRECTORY", at the first installation, to ask for a new cluster.
if (args is ["init", var folder])
{
    Console.WriteLine(ServerHost.InitCluster(folder) ? "A new cluster is requested." : "The directory already has a cluster.");
    return;
}

var builder = WebApplication.CreateBuilder(args);
builder.Services.AddSingleton<RaftSim.Server.IStateMachine, SqliteStore>();
builder.Services.AddRaftServer(builder.Configuration.GetSection("Raft"));

var app = builder.Build();
app.MapPut("/values/{key}", async (string key, Stream body, RaftClient raft) =>
{
    string value = await new StreamReader(body).ReadToEndAsync();
    byte[] command = [checked((byte)UTF8.GetByteCount(key)), .. UTF8.GetBytes(key + value)];
    return Results.Bytes(await raft.ApplyAsync(command));
});
app.MapGet("/values/{key}", async (string key, RaftClient raft) => Results.Bytes(await raft.QueryAsync(UTF8.GetBytes(key))));

// Whoever may call this API can download or replace the state, and remove servers. The example seats protects it with tokens.
if (app.Environment.IsDevelopment())
{
    app.MapOperatorApi().AllowAnonymous();
}

app.Run();
