using FsCheck;
using RaftSim.Server;
using RaftSim.Simulation;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Testing;

/// <summary>What <see cref="TypedFaultTestExtensions"/> has added to a test.</summary>
internal sealed class TypedTestSetup
{
    public PayloadCodec Codec { get; set; } = new();

    public List<Gen<byte[]>> Commands { get; } = [];

    public List<Gen<byte[]>> Queries { get; } = [];

    public List<StateCondition> Invariants { get; } = [];

    public List<EventualCondition> Eventually { get; } = [];

    public List<Action<IStateMachine, IReadOnlyList<AppliedResult>>> FinalChecks { get; } = [];

    public List<SequentialModel> Models { get; } = [];

    public bool AllowsDefaultModel { get; set; } = true;

    public ClientCode? Client { get; set; }

    public List<JobCode> Jobs { get; } = [];

    /// <inheritdoc cref="SimOptions.IsExpectedInJob"/>
    public Func<Exception, bool>? IsExpectedInJob { get; private set; }

    public void ExpectInJobs(Func<Exception, bool>? isExpected) => IsExpectedInJob = IsExpectedInJob is { } earlier
        ? failure => earlier(failure) || isExpected?.Invoke(failure) == true
        : isExpected;

    /// <summary>
    /// Checks the invariants after every entry, and then runs the final checks. One replica suffices, because the servers were
    /// compared with such replicas.
    /// </summary>
    public void CheckStates(ClusterSetup setup, IReadOnlyList<AppliedResult> log)
    {
        if (Invariants.Count == 0 && FinalChecks.Count == 0)
        {
            return;
        }

        MachineReplica replica = new(setup.CreateNewest());
        RequireInvariants(replica.Machine, entries: 0, static () => "in the initial state");
        foreach ((int position, AppliedResult applied) in log.Index())
        {
            replica.Apply(applied.Entry);
            RequireInvariants(replica.Machine, position + 1, () =>
                $"after {(applied.IsCommand ? Codec.FormatRequest(applied.Entry.Payload, isQuery: false) : "Wake")}");
        }

        FinalChecks.ForEach(check => check(replica.Machine, log));
    }

    private void RequireInvariants(IStateMachine machine, int entries, Func<string> when)
    {
        foreach (StateCondition invariant in Invariants)
        {
            if (!invariant.Holds(machine))
            {
                throw new CheckFailedException(
                    $"{when()}, the invariant {invariant.Name} is false for {invariant.DescribeState(machine)}")
                {
                    Entries = entries,
                };
            }
        }
    }
}
