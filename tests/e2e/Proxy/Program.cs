// A server whose state is the list of all writes, which shows a lost or repeated one. Its appsettings.json reloads.
using System.Security.Cryptography.X509Certificates;
using ProxyHost;
using RaftSim.DotNext;
using RaftSim.Http;
using RaftSim.Runtime;
using RaftSim.Server;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
ConfigurationManager settings = builder.Configuration;

// The suite holds back the body of a request while the server stops.
builder.WebHost.ConfigureKestrel(kestrel => kestrel.Limits.MinRequestBodyDataRate = null);
builder.Services.AddSingleton<IStateMachine, WriteList>();
builder.Services.AddRaftServer(
    settings.GetSection("Raft"), options => options.Engine = settings["Engine"] is "dotnext" ? new DotNextEngine() : null);
builder.Services.Configure<RaftWebSocketOptions>(settings.GetSection("WebSockets"));
builder.Services.AddRaftWebSockets(options =>
{
    X509Certificate2Collection authorities = [];
    authorities.ImportFromPem(settings["Authorities"]);
    options.CertificateAuthority = authorities[0];
    options.AdditionalCertificateAuthorities.AddRange(authorities.Skip(1).ToArray());
});

WebApplication app = builder.Build();
app.MapPut("/writes", async (Stream body, ClientSession session) =>
{
    await using MemoryStream command = new();
    await body.CopyToAsync(command);
    await session.ApplyAsync(command.ToArray());
});
app.MapPut("/writes-without-session", async (Stream body, RaftClient raft) =>
{
    await using MemoryStream command = new();
    await body.CopyToAsync(command);
    await raft.ApplyAsync(command.ToArray());
});
app.MapGet("/writes", async (RaftClient raft) => Results.Bytes(await raft.QueryStaleAsync(default)));
app.MapGet("/revision", () => settings["Revision"]);
app.MapRaftWebSockets();
app.MapOperatorApi().AllowAnonymous();
await app.RunAsync();
