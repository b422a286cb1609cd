using System.Runtime.CompilerServices;
using RaftSim.Testing;

// Binaries built against earlier releases look for these types in this assembly.
#pragma warning disable RS0016 // The lists of RaftSim.FaultTesting have their members.
[assembly: TypeForwardedTo(typeof(ClientRequest))]
[assembly: TypeForwardedTo(typeof(ClusterView<>))]
[assembly: TypeForwardedTo(typeof(FaultSchedule))]
[assembly: TypeForwardedTo(typeof(FaultScheduleGenerator))]
[assembly: TypeForwardedTo(typeof(FaultStep))]
[assembly: TypeForwardedTo(typeof(FaultStepKind))]
[assembly: TypeForwardedTo(typeof(FaultTarget))]
[assembly: TypeForwardedTo(typeof(FaultTest))]
[assembly: TypeForwardedTo(typeof(FaultTest<>))]
[assembly: TypeForwardedTo(typeof(FaultTestException))]
[assembly: TypeForwardedTo(typeof(FaultyLink))]
[assembly: TypeForwardedTo(typeof(FaultyNetwork))]
[assembly: TypeForwardedTo(typeof(RequestOutcome))]
[assembly: TypeForwardedTo(typeof(ServerView))]
[assembly: TypeForwardedTo(typeof(TestTransports))]
[assembly: TypeForwardedTo(typeof(TransportFactory))]
