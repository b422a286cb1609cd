using Xunit.Abstractions;
using Xunit.Sdk;

namespace RaftSim.Integration.Tests;

/// <summary>
/// Runs the classes of each <see cref="TestGroup"/> in parallel, and the groups one after another. xunit alone has one degree
/// of parallelism for all classes, and runs those that opt out of it one at a time.
/// </summary>
internal sealed class TestGroupRunner(
    ITestAssembly assembly, IEnumerable<IXunitTestCase> cases, IMessageSink diagnostics, IMessageSink results,
    ITestFrameworkExecutionOptions options)
    : XunitTestAssemblyRunner(assembly, cases, diagnostics, results, options)
{
    protected override async Task<RunSummary> RunTestCollectionsAsync(
        IMessageBus messageBus, CancellationTokenSource cancellationTokenSource)
    {
        RunSummary total = new();
        Lock totalLock = new();
        ILookup<TestGroup, (ITestCollection Collection, List<IXunitTestCase> Cases)> classes = OrderTestCollections()
            .Select(static one => (Collection: one.Item1, Cases: one.Item2)).ToLookup(static one => GroupOf(one.Cases[0]));
        foreach (TestGroup group in Enum.GetValues<TestGroup>())
        {
            ParallelOptions parallel = new() { MaxDegreeOfParallelism = ParallelismOf(group) };
            await Parallel.ForEachAsync(classes[group], parallel, async (one, _) =>
            {
                // The tests of a class run one after another.
                TestReport.Begin(TimeProvider.System);
                RunSummary summary = await RunTestCollectionAsync(messageBus, one.Collection, one.Cases, cancellationTokenSource);
                lock (totalLock)
                {
                    total.Aggregate(summary);
                }
            });
        }

        return total;
    }

    private static TestGroup GroupOf(IXunitTestCase test) => test.TestMethod.TestClass.Class
        .GetCustomAttributes(typeof(TestGroupAttribute)).SingleOrDefault()
        ?.GetNamedArgument<TestGroup>(nameof(TestGroupAttribute.Group)) ?? TestGroup.Waiting;

    private static int ParallelismOf(TestGroup group) => group switch
    {
        TestGroup.Waiting => Environment.ProcessorCount * 2,
        TestGroup.Bursty => ((Environment.ProcessorCount * 3) + 1) / 2,
        TestGroup.CpuBound => Environment.ProcessorCount,
        _ => 1,
    };
}
