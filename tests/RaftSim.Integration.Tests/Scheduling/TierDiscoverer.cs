using Xunit.Abstractions;
using Xunit.Sdk;

namespace RaftSim.Integration.Tests;

/// <summary>
/// Gives each test the trait <c>Tier</c>: <c>Deterministic</c> or <c>Vetted</c> by its mark, and <c>Extended</c> without one.
/// Attributes alone cannot express that default, because traits only accumulate.
/// </summary>
internal sealed class TierDiscoverer(IAssemblyInfo assembly, ISourceInformationProvider source, IMessageSink diagnostics)
    : XunitTestFrameworkDiscoverer(assembly, source, diagnostics)
{
    /// <summary>Returns the tier of a test, from the first of these marks that it or its class has.</summary>
    public static string TierOf(ITypeInfo type, IMethodInfo method)
    {
        Type[] marks = [typeof(ExtendedAttribute), typeof(VettedAttribute), typeof(DeterministicAttribute)];
        Type? found = Array.Find(marks, mark => method.GetCustomAttributes(mark).Any() || type.GetCustomAttributes(mark).Any());
        return found?.Name[..^nameof(Attribute).Length] ?? "Extended";
    }

    protected override bool FindTestsForMethod(
        ITestMethod testMethod, bool includeSourceInformation, IMessageBus messageBus,
        ITestFrameworkDiscoveryOptions discoveryOptions)
    {
        using TierBus bus = new(messageBus, TierOf(testMethod.TestClass.Class, testMethod.Method));
        return base.FindTestsForMethod(testMethod, includeSourceInformation, bus, discoveryOptions);
    }

    private sealed class TierBus(IMessageBus inner, string tier) : IMessageBus
    {
        public bool QueueMessage(IMessageSinkMessage message)
        {
            if (message is ITestCaseDiscoveryMessage discovered)
            {
                discovered.TestCase.Traits["Tier"] = [tier];
            }

            return inner.QueueMessage(message);
        }

        // The inner bus belongs to the caller.
        public void Dispose() { }
    }
}
