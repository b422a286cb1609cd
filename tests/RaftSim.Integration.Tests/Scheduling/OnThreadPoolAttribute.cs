using System.Reflection;
using RaftSim.Integration.Tests;
using Xunit.Sdk;

[assembly: OnThreadPool]

namespace RaftSim.Integration.Tests;

/// <summary>Lets tests continue on the thread pool. Otherwise the test framework starts a new thread after every await.</summary>
[AttributeUsage(AttributeTargets.Assembly)]
internal sealed class OnThreadPoolAttribute : BeforeAfterTestAttribute
{
    public override void Before(MethodInfo methodUnderTest) => SynchronizationContext.SetSynchronizationContext(new());
}
