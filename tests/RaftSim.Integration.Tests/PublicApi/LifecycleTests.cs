using System.Reflection;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.PublicApi;

/// <summary>Tests that starting, stopping and disposing work in any order and from any context, or throw by name.</summary>
[TestGroup(TestGroup.Bursty)]
public sealed class LifecycleTests
{
    [Theory]
    [ClassData(typeof(Engines))]
    public Task Any_calls_of_a_host_work_on_a_blocked_UI_thread(string engine) => TryAllOrdersAsync(length: 3, () =>
    {
        ServerHost host = TestBed.Single(configure: options => options.Engine = Engines.Of(engine));
        return ([host], () => !host.Completion.IsCompleted);
    });

    [Theory]
    [ClassData(typeof(Engines))]
    [Slow]
    public Task Any_calls_of_a_local_cluster_work_on_a_blocked_UI_thread(string engine) => TryAllOrdersAsync(length: 2, () =>
    {
        LocalCluster cluster = new(new() { Servers = 1, Configure = TestBed.Defaults(engine) });
        return ([cluster, cluster.Servers[0]], () => cluster.Servers[0].IsRunning);
    });

    [Theory]
    [InlineData(Engines.Builtin, 1)]
    [InlineData(Engines.Builtin, 3)]
    [InlineData(Engines.DotNext, 3)]
    [Slow]
    public async Task Servers_that_start_one_by_one_form_one_cluster(string engine, int servers)
    {
        await using LocalCluster cluster =
            new(new() { Servers = servers, Configure = TestBed.Defaults(engine) + TestBed.Configure });
        foreach (LocalServer server in TestReport.Current.Add(cluster).Servers)
        {
            await server.StartAsync().DefaultTimeout();
        }

        LocalServer leader = await cluster.WaitForLeaderAsync().DefaultTimeout();

        await Wait.UntilAsync(() => leader.Status.Configuration.VoterCount == servers);
    }

    [Fact]
    public async Task A_cluster_that_is_disposed_while_it_starts_leaves_no_server_running()
    {
        LocalCluster cluster = new(new());
        Task start = cluster.StartAsync();

        await cluster.DisposeAsync();
        await Record.ExceptionAsync(() => start).DefaultTimeout();

        Assert.DoesNotContain(cluster.Servers, server => server.IsRunning);
    }

    [Fact]
    public async Task An_observer_can_wait_until_its_server_has_stopped()
    {
        await using ServerHost host = TestBed.Single();
        using IDisposable subscription = host.Subscribe(_ => host.StopAsync().GetAwaiter().GetResult());

        await Record.ExceptionAsync(() => host.StartAsync()).DefaultTimeout();

        await host.Completion.DefaultTimeout();
        Assert.True(host.Completion.IsCompletedSuccessfully);
    }

    // The first object is the one to dispose.
    private static async Task TryAllOrdersAsync(int length, Func<(object[] Objects, Func<bool> IsRunning)> create)
    {
        (int Object, MethodInfo Method)[] calls =
        [
            .. from one in create().Objects.Index()
               from method in one.Item.GetType().GetMethods()
               where method.Name is "StartAsync" or "StopAsync" or "KillAsync" or "DisposeAsync"
               select (one.Index, method),
        ];
        IEnumerable<(int Object, MethodInfo Method)[]> orders = [[]];
        for (int i = 0; i < length; i++)
        {
            orders = orders.SelectMany(order => calls.Select(call => order.Append(call).ToArray()));
        }

        foreach ((int Object, MethodInfo Method)[] order in NonEmpty(orders))
        {
            (object[] objects, Func<bool> isRunning) = create();
            await using IAsyncDisposable owner = (IAsyncDisposable)objects[0];
            string names = string.Join(", ", order.Select(call => $"{call.Method.DeclaringType!.Name}.{call.Method.Name}"));
            foreach ((int target, MethodInfo method) in NonEmpty(order))
            {
                Exception? error = await TestBed.OnThreadAsync(() => Record.Exception(() => Block(objects[target], method)));
                bool isRefusedStart = method.Name is "StartAsync" && error is InvalidOperationException;
                Assert.True(error is null || isRefusedStart, $"{names}: {error}");
            }

            Assert.False(names.Contains("Dispose", StringComparison.Ordinal) && isRunning(), $"{names}: a server runs");
        }
    }

    private static void Block(object target, MethodInfo method)
    {
        BlockedContext context = new();
        SynchronizationContext.SetSynchronizationContext(context);
        object?[] defaults = new object?[method.GetParameters().Length];
        object? result = method.Invoke(target, BindingFlags.DoNotWrapExceptions, null, defaults, null);
        (result is ValueTask value ? value.AsTask() : (Task)result!).GetAwaiter().GetResult();
        Assert.False(context.IsNeeded, "the call would deadlock");
    }

    private sealed class BlockedContext : SynchronizationContext
    {
        public bool IsNeeded { get; private set; }

        public override void Post(SendOrPostCallback d, object? state)
        {
            IsNeeded = true;
            base.Post(d, state);
        }
    }
}
