using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Simulation;

namespace RaftSim.Testing;

/// <summary>Creates a leader job of the user, for one leadership session.</summary>
internal delegate ILeaderJob JobCode(FaultClient client);

/// <summary>The user's services and leader jobs in one run. A cluster hosts them anew at each start of a server.</summary>
internal sealed class HostedCode(ScheduleRun run)
{
    private const int CommandsPerLostResponse = 7;

    private readonly ClusterSetup _setup = run.Cluster.Setup;
    private readonly ConcurrentDictionary<RetryId, Operation> _retriedCommands = [];
    private readonly ConcurrentDictionary<JobCode, bool> _activeJobs = new(ReferenceEqualityComparer.Instance);
    private readonly AsyncLocal<JobCode> _callingJob = new();
    private int _commands;

    /// <summary>The delay of <see cref="FaultStep.DelayJob"/>.</summary>
    public int DelayMilliseconds { get; set; }

    /// <summary>Whether a job of <c>WithLeaderJob</c> has sent no request.</summary>
    public bool HasIdleJob => _activeJobs.Count < _setup.Jobs.Count;

    /// <summary>Fails the run.</summary>
    public void Fail(string failure) => run.Operations.Fail(failure);

    /// <summary>Adds the registrations for one host.</summary>
    public void AddTo(IServiceCollection services)
    {
        _setup.Services?.Invoke(services);
        foreach (JobCode job in _setup.Jobs)
        {
            LeaderJobExtensions.Add(services, provider => (tenure, token) =>
                RunAsync(job, provider.GetRequiredService<IOperator>(), tenure, token));
        }
    }

    /// <summary>Creates the connection of one host.</summary>
    public UserConnection Connect(SimProcess? process) => new UserCodeConnection(run, process, OperationOf);

    private async Task RunAsync(JobCode job, IOperator server, Tenure tenure, CancellationToken token)
    {
        _callingJob.Value = job;
        await job(new(run.Operations.NextClientNumber(), server)).RunAsync(tenure, token).ConfigureAwait(false);
    }

    // Each command is an operation of its own, together with its retries in a session or with a key.
    private Operation? OperationOf(int server, ServerRequest request)
    {
        if (_callingJob.Value is { } job)
        {
            _activeJobs[job] = true;
        }

        return request switch
        {
            _ when RetryId.Of(request) is { } id => _retriedCommands.GetOrAdd(id, _ => Begin()),
            ProposeRequest => Begin(),
            _ => null,
        };

        Operation Begin() => run.Operations.BeginForJob(server, request, NextFault());
    }

    private RequestFault? NextFault()
    {
        if (DelayMilliseconds == 0)
        {
            return null;
        }

        bool isLost = Interlocked.Increment(ref _commands) % CommandsPerLostResponse == 0;
        return new(isLost ? RequestFaultKind.LoseResponse : RequestFaultKind.SlowRequest, DelayMilliseconds, Skip: 0);
    }
}
