using System.Reflection;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace RaftSim.Mutations;

/// <summary>Runs single tests in this process, where bugs can be switched. Tests with real servers are excluded.</summary>
internal sealed class TestCases
{
    private readonly SortedDictionary<string, (AssemblyName Project, ITestCase Case)> _cases = new(StringComparer.Ordinal);

    public TestCases()
    {
        foreach (string project in Projects)
        {
            Assembly tests = Assembly.LoadFrom(Path.Combine(AppContext.BaseDirectory, project + ".dll"));
            using XunitTestFramework xunit = new(new MessageSink());
            MessageSink found = new();
            xunit.GetDiscoverer(Reflector.Wrap(tests)).Find(includeSourceInformation: false, found, new DefaultOptions());
            foreach (ITestCaseDiscoveryMessage one in found.All.OfType<ITestCaseDiscoveryMessage>())
            {
                // Display names truncate long arguments, so they can collide.
                string name = one.TestCase.DisplayName;
                _cases[_cases.ContainsKey(name) ? $"{name} {one.TestCase.UniqueID}" : name] = (tests.GetName(), one.TestCase);
            }
        }
    }

    public static IReadOnlyList<string> Projects { get; } = ["RaftSim.Core.Tests", "RaftSim.Simulation.Tests"];

    public IEnumerable<string> Names => _cases.Keys;

    public bool Passes(string name)
    {
        using XunitTestFramework xunit = new(new MessageSink());
        MessageSink results = new();
        xunit.GetExecutor(_cases[name].Project).RunTests([_cases[name].Case], results, new DefaultOptions());
        return !results.All.OfType<IFailureInformation>().Any();
    }

    private sealed class MessageSink : Xunit.LongLivedMarshalByRefObject, IMessageSink
    {
        private readonly List<IMessageSinkMessage> _messages = [];
        private readonly TaskCompletionSource<List<IMessageSinkMessage>> _all = new();

        // Waits for the last message.
        public List<IMessageSinkMessage> All => _all.Task.Result;

        public bool OnMessage(IMessageSinkMessage message)
        {
            _messages.Add(message);
            return message is not (IDiscoveryCompleteMessage or ITestAssemblyFinished) || _all.TrySetResult(_messages);
        }
    }

    private sealed class DefaultOptions : ITestFrameworkDiscoveryOptions, ITestFrameworkExecutionOptions
    {
        public TValue GetValue<TValue>(string name) => default!;

        public void SetValue<TValue>(string name, TValue value) { }
    }
}
