using System.Text.RegularExpressions;
using FsCheck;
using Microsoft.FSharp.Collections;
using Microsoft.FSharp.Core;
using RaftSim.Testing;

namespace RaftSim.ServiceBugs;

/// <summary>One run of the property.</summary>
/// <param name="Failure">The shrunk failure; <see langword="null"/> if all schedules have passed.</param>
/// <param name="Schedules">The number of generated schedules that ran.</param>
/// <param name="Cpu">The processor time of the whole process, shrinking included.</param>
internal sealed partial record Search(FaultTestException? Failure, int Schedules, TimeSpan Cpu)
{
    /// <summary>The steps of the shrunk schedule, where each step of a client counts.</summary>
    public int Steps => Failure is null ? 0 : Step().Count(Failure.Schedule.ToString());

    public static Search Run(Bug bug, FaultTarget target, int schedules, ulong seed) =>
        Run(StoreTest.Of(bug, target), schedules, seed);

    public static Search Run(FaultTest<Store> test, int schedules, ulong seed)
    {
        TimeSpan before = Environment.CpuUsage.TotalTime;
        Recorder recorder = new();
        test.ToProperty().Check(Config.Quick.WithMaxTest(schedules).WithReplay(seed, 7).WithRunner(recorder));
        return new(recorder.Failure, recorder.Schedules, Environment.CpuUsage.TotalTime - before);
    }

    [GeneratedRegex(@"(?:FaultStep|test)\.(?!Leader|Clients)", RegexOptions.None, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex Step();

#pragma warning disable RCS1168 // F# names all parameters of this interface "value".
    private sealed class Recorder : IRunner
    {
        public FaultTestException? Failure { get; private set; }

        public int Schedules { get; private set; }

        public void OnArguments(
            int ntest, FSharpList<object> args,
            FSharpFunc<int, FSharpFunc<FSharpList<object>, string>> every) => Schedules++;

        public void OnFinished(string name, TestResult result) =>
            Failure = (FaultTestException?)((result as TestResult.Failed)?.Item4 as Outcome.Failed)?.Item;

        public void OnShrink(
            FSharpList<object> args,
            FSharpFunc<FSharpList<object>, string> everyShrink)
        {
        }

        public void OnStartFixture(Type type)
        {
        }
    }
}
