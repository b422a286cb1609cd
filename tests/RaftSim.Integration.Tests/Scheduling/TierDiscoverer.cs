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
    /// <summary>Returns the tier of a test. The mark of a method overrides that of its class.</summary>
    public static string TierOf(ITypeInfo type, IMethodInfo method) =>
        TierOf(method.GetCustomAttributes) ?? TierOf(type.GetCustomAttributes) ?? "Extended";

    protected override bool FindTestsForMethod(
        ITestMethod testMethod, bool includeSourceInformation, IMessageBus messageBus,
        ITestFrameworkDiscoveryOptions discoveryOptions)
    {
        using TierBus bus = new(messageBus, TierOf(testMethod.TestClass.Class, testMethod.Method));
        return base.FindTestsForMethod(testMethod, includeSourceInformation, bus, discoveryOptions);
    }

    private static string? TierOf(Func<Type, IEnumerable<IAttributeInfo>> marks) =>
        ((Type[])[typeof(ExtendedAttribute), typeof(VettedAttribute), typeof(DeterministicAttribute)])
        .FirstOrDefault(mark => marks(mark).Any())?.Name[..^nameof(Attribute).Length];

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
