using RaftSim.Simulation;

namespace RaftSim.Testing;

/// <summary>Runs the user's client code for one client.</summary>
internal sealed class ClientCodeHost
{
    private readonly ScheduleRun _run;
    private readonly ClientCode _code;
    private readonly SimProcess? _process;
    private readonly UserCodeConnection _connection;
    private readonly FaultClient _client;
    private readonly AsyncLocal<Operation> _origin = new();
    private volatile Operation? _operation;

    public ClientCodeHost(ScheduleRun run, int number, ClientCode code)
    {
        _run = run;
        _code = code;
        _process = run.Cluster.StartClientProcess(number);
        _connection = new(run, _process, (_, _) => OperationOfCaller()) { FailsOver = true };
        _client = new(number, _connection);
    }

    /// <summary>Calls the code for one operation, beginning at a server.</summary>
    public void Run(Operation operation, int server, Action done)
    {
        _operation = operation;
        _connection.Server = server;
        if (_process is null)
        {
            _ = Task.Run(() => RunAsync(operation, done));
        }
        else
        {
            _process.Post(() => _ = RunAsync(operation, done));
        }
    }

    // A call that has given up may leave a retry loop behind, which continues during the next call.
    private Operation? OperationOfCaller() =>
        _origin.Value is { Call.Outcome: not RequestOutcome.Succeeded } ? _origin.Value : _operation;

    private async Task RunAsync(Operation operation, Action done)
    {
        _origin.Value = operation;
        try
        {
            operation.Return(await _code.CallAsync(_client, operation.Call).ConfigureAwait(false));
        }
        catch (Exception failure) when (_code.IsFailed?.Invoke(failure) == true)
        {
            operation.Fail();
        }
        catch (Exception failure) when (failure.IsCausedByFaults() || _code.IsUnknown?.Invoke(failure) == true)
        {
            // The operation stays without a result, because any of its commands may have been applied.
        }
        catch (Exception failure)
        {
            _run.Operations.Fail($"the client code threw for {Format(operation.Call)}: {failure}");
        }

        if (_process?.RequireRunning() != false)
        {
            _run.Cluster.After(0, done);
        }
    }

    private string Format(ClientRequest call) => _run.Cluster.Setup.Codec.FormatRequest(call.Payload, call.IsQuery);
}
