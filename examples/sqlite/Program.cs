using RaftSim.Http;
using RaftSim.Runtime;
using static System.Text.Encoding;
var builder = WebApplication.CreateBuilder(args);
builder.Services.AddSingleton<RaftSim.Server.IStateMachine, SqliteStore>();
builder.Services.AddRaftServer(builder.Configuration.GetSection("Raft"));
var app = builder.Build();
app.MapPut("/values/{key}", async (string key, Stream body, RaftClient raft) => Results.Bytes(await raft.ApplyAsync((byte[])
    [checked((byte)UTF8.GetByteCount(key)), .. UTF8.GetBytes(key + await new StreamReader(body).ReadToEndAsync())])));
app.MapGet("/values/{key}", async (string key, RaftClient raft) => Results.Bytes(await raft.QueryAsync(UTF8.GetBytes(key))));
app.MapOperatorApi();
app.Run();
