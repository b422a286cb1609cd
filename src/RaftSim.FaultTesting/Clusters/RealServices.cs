using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Simulation;

namespace RaftSim.Testing;

/// <summary>
/// The user's services on one incarnation of a real server. Threads cannot be killed, so a crash only cancels the services, and
/// leaves their requests without a response.
/// </summary>
internal sealed class RealServices
{
    private readonly UserConnection _connection;
    private readonly ServiceHost _host;
    private readonly ServerHost _server;

    public RealServices(ClusterDriver cluster, HostedCode code, int number, ServerHost server, IStateMachine machine)
    {
        _server = server;
        _connection = code.Connect(process: null);
        _connection.Server = number;
        _host = new(code.AddTo, server.Leadership with { Server = _connection }, machine)
        {
            IsExpectedInJob = cluster.Setup.IsExpectedInJob,
            Log = line => cluster.Note($"s{number} logs: {line}"),
            Fail = problem => (server.Completion.IsCompleted ? null : code)?.Fail($"a service of server {number} {problem}"),
        };
        Completion = Task.Run(_host.RunAsync);
        _ = EndWithServerAsync();
    }

    /// <summary>The result of <see cref="ServiceHost.RunAsync"/>.</summary>
    public Task<string?> Completion { get; }

    public void Stop() => _host.Stop();

    private async Task EndWithServerAsync()
    {
        await _server.Completion.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _connection.Close();
        _host.Stop();
    }
}
