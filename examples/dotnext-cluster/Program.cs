// Three DotNext nodes with autopilot, each on one port. One of them dies, and autopilot prunes it.
using RaftSim.Autopilot;
using RaftSim.DotNext;
using RaftSim.Http;
using RaftSim.Runtime;

string secret = Guid.NewGuid().ToString();
WebApplication[] nodes = [CreateNode(1), CreateNode(2), CreateNode(3)];
await Task.WhenAll(nodes.Select(node => node.StartAsync()));
IOperator server = nodes[0].Services.GetRequiredService<IOperator>();

await server.SetAutopilotAsync(new AutopilotConfig { LastContactThreshold = TimeSpan.FromSeconds(1) });
await WaitForHealthyVotersAsync(3);
Console.WriteLine("s3 dies");
await nodes[2].StopAsync();
await WaitForHealthyVotersAsync(2);
await Task.WhenAll(nodes[..2].Select(node => node.StopAsync()));

WebApplication CreateNode(int number)
{
    WebApplicationBuilder builder = WebApplication.CreateBuilder();
    builder.Logging.SetMinimumLevel(LogLevel.Error);
    builder.WebHost.UseUrls($"http://127.0.0.1:{5100 + number}");
    builder.Services.AddRaftWebSockets(options => options.Secrets.Add(secret));
    builder.Services.AddRaftServer(options =>
    {
        options.Name = $"s{number}";
        options.Engine = new DotNextEngine();
        options.Ephemeral = true;
        for (int peer = 1; peer <= 3; peer++)
        {
            options.Peers.Add(new($"s{peer}", new($"127.0.0.1:{5100 + peer}")));
        }
    });

    WebApplication app = builder.Build();
    app.MapRaftWebSockets();

    // Whoever may call this API can download or replace the state, and remove servers. The example seats protects it with tokens.
    if (app.Environment.IsDevelopment())
    {
        app.MapOperatorApi().AllowAnonymous();
    }

    return app;
}

async Task WaitForHealthyVotersAsync(int count)
{
    AutopilotState health = await server.WaitForHealthAsync(report => report.Healthy && report.Voters.Count == count);
    Console.WriteLine($"{count} healthy voters, failure tolerance {health.FailureTolerance}");
}
