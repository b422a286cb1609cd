using System.Reflection;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.PublicApi;

/// <summary>Tests that no argument of a public call stops a server.</summary>
[TestGroup(TestGroup.Bursty)]
public sealed class ArgumentTests
{
    // A LeaveRequest is meant to stop its server.
    private static IEnumerable<Type> RequestTypes =>
        PublicTypes.All.Where(type => type.IsSubclassOf(typeof(ServerRequest)) && type != typeof(LeaveRequest));

    [Theory]
    [ClassData(typeof(DefaultEngine))]
    public async Task Every_request_with_an_extreme_member_gets_a_reply(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(hub: new(), configure: options =>
        {
            options.ReconciliationEnabled = false;
            options.RequestTimeout = Duration.Seconds(3);
        }, engine: engine);
        await cluster.StabilizeAsync();
        ServerRequest[] withoutTarget = [new RemoveServerRequest(null, null), new TransferLeadershipRequest(null, null)];
        IEnumerable<ServerRequest> requests = RequestTypes.SelectMany(SampleValues.Extremes).OfType<ServerRequest>();

        await Task.WhenAll(
            from request in NonEmpty(requests).Concat(withoutTarget)
            from server in cluster.Servers
            select server.RequestAsync(request)).DefaultTimeout();

        await Wait.UntilAsync(async () => cluster.Completion.IsFaulted
            || await cluster.Servers[0].RequestAsync(new SetAutopilotConfigRequest(new(), null)) is SetAutopilotConfigReply);
        Assert.Null(cluster.Completion.Exception);
        await cluster.StabilizeAsync();
    }

    [Fact]
    public async Task A_null_member_of_a_request_is_refused_by_name()
    {
        await using ServerHost server = await TestBed.StartSingleAsync();

        ServerReply reply = await server.RequestAsync(new SetAutopilotConfigRequest(null!, null)).DefaultTimeout();

        Assert.Equal(new ErrorReply(ServerErrorKind.Refused, "SetAutopilotConfigRequest.Config: must not be null"), reply);
    }

    [Fact]
    public async Task Every_method_rejects_a_null_argument()
    {
        await using LocalCluster cluster = await TestBed.StartAsync(servers: 1);
        LocalServer server = await cluster.WaitForLeaderAsync().DefaultTimeout();
        RaftClient client = new(server);
        await using ClientSession session = await client.OpenSessionAsync().DefaultTimeout();
        object[] targets = [cluster, server, server.Host!, client, session];
        NullabilityInfoContext nullability = new();
        var calls =
            from target in targets
            from declared in target.GetType().GetMethods()
            where !declared.IsSpecialName
            let method = declared.IsGenericMethod
                ? declared.MakeGenericMethod([.. declared.GetGenericArguments().Select(_ => typeof(int))])
                : declared
            from parameter in method.GetParameters()
            where MustNotBeNull(parameter)
            select (target, method, parameter);

        foreach ((object target, MethodInfo method, ParameterInfo parameter) in NonEmpty(calls))
        {
            // Only this argument is invalid, so the check of another one cannot stand in for its own.
            object?[] arguments =
            [
                .. method.GetParameters().Select(one =>
                    one.Position != parameter.Position && MustNotBeNull(one) ? SampleValues.Ordinary(one.ParameterType) : null),
            ];
            Exception? error = await Record.ExceptionAsync(() =>
                method.Invoke(target, BindingFlags.DoNotWrapExceptions, null, arguments, null) as Task ?? Task.CompletedTask);
            Assert.True((error as ArgumentNullException)?.ParamName == parameter.Name, $"{parameter.Name} of {method}: {error}");
        }

        Assert.True(server.IsRunning);

        bool MustNotBeNull(ParameterInfo parameter) =>
            !parameter.ParameterType.IsValueType && nullability.Create(parameter).WriteState == NullabilityState.NotNull;
    }
}
