using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests the metrics that operators get through System.Diagnostics.Metrics. Source: docs/reference/METRICS.md.</summary>
public sealed class MetricsTests
{
    [Fact]
    public async Task Every_server_reports_its_status_under_its_own_name()
    {
        using MetricRecorder gauge = new("stands-");
        await using LocalCluster cluster = await StartAsync("stands-");
        (LocalServer leader, _) = await cluster.StabilizeAsync();
        CommandReply reply = await AddAsync(leader);

        IReadOnlyList<MetricSample> shown = gauge.Collect();

        ServerStatus status = leader.Status;
        Assert.Equal(status.Term.Value, One("raftsim.term"));
        Assert.Equal(3, One("raftsim.role"));
        Assert.InRange(One("raftsim.log.commit_index"), reply.Index.Value, status.Commit.Value);
        Assert.InRange(One("raftsim.log.applied_index"), reply.Index.Value, status.Applied.Value);
        Assert.InRange(One("raftsim.log.last_index"), reply.Index.Value, status.LastIndex.Value);
        Assert.Equal(0, One("raftsim.log.start_index"));
        Assert.Equal(0, One("raftsim.log.snapshot_index"));
        Assert.Equal(3, One("raftsim.servers"));
        Assert.Equal(3, One("raftsim.voters"));
        Assert.Equal(["stands-s1", "stands-s2", "stands-s3"],
            shown.Where(measured => measured.Name == "raftsim.role").Select(measured => measured.Server).Order());
        Assert.Contains(gauge.Of("raftsim.events"),
            measured => measured.Server == leader.Name && measured.Tags["kind"] is "RoleChanged");

        double One(string name) =>
            Assert.Single(shown, measured => measured.Name == name && measured.Server == leader.Name).Value;
    }

    [Fact]
    public async Task A_new_listener_gets_the_time_of_the_very_next_commit()
    {
        await using LocalCluster cluster = await StartAsync("next-");
        LocalServer leader = await cluster.WaitForLeaderAsync().DefaultTimeout();
        for (int listener = 0; listener < 20; listener++)
        {
            await AddAsync(leader);
            using MetricRecorder gauge = new("next-");
            await AddAsync(leader);
            Assert.NotEmpty(gauge.Of("raftsim.commit.duration"));
        }
    }

    // The meters of two servers differ, because OpenTelemetry ends all instruments of equal meters when one of
    // them is disposed.
    [Fact]
    public async Task Every_server_has_a_meter_with_its_own_tag()
    {
        using MetricRecorder gauge = new("tag-");
        await using LocalCluster cluster = await StartAsync("tag-");

        string[] servers = [.. gauge.Instruments
            .Select(instrument => instrument.Meter)
            .Distinct()
            .SelectMany(meter => meter.Tags ?? [])
            .Where(tag => tag.Key == "server")
            .Select(tag => (string)tag.Value!)
            .Where(name => name.StartsWith("tag-", StringComparison.Ordinal))
            .Order(StringComparer.Ordinal)];

        Assert.Equal(["tag-s1", "tag-s2", "tag-s3"], servers);
    }

    [Fact]
    public async Task The_leader_shows_how_far_every_follower_is()
    {
        using MetricRecorder gauge = new("far-");
        await using LocalCluster cluster = await StartAsync("far-");
        (LocalServer leader, LocalServer[] others) = await cluster.StabilizeAsync();
        LocalServer victim = others[0];
        LocalServer other = others[1];
        CommandReply added = await AddAsync(leader);

        // The gauges are read one by one, so they agree only once the match index cannot advance.
        IReadOnlyList<MetricSample> level = await Wait.UntilAsync(FollowersAsync, shown =>
            Has(shown, "lag", victim, value => value == 0) && Has(shown, "lag", other, value => value == 0)
            && Has(shown, "match_index", other, value => value == leader.Status.LastIndex.Value)
            && Has(shown, "match_index", victim, value => value >= added.Index.Value));

        AssertEach(level, measured => Assert.Equal(leader.Name, measured.Server));
        Assert.True(Has(level, "state", other, value => value == 1));
        Assert.True(Has(level, "last_contact", other, value => value >= 0 && value < Wait.Timeout.TotalSeconds));
        double match = level.First(
            measured => measured.Name == "raftsim.follower.match_index" && Is(measured, other)).Value;
        Assert.True(Has(level, "next_index", other, value => value == match + 1));
        Assert.Equal(new[] { victim.Name, other.Name }.Order(),
            level.Select(measured => (string)measured.Tags["follower.name"]!).Distinct().Order());

        await victim.KillAsync().DefaultTimeout();
        await AddAsync(leader);
        await Wait.UntilAsync(FollowersAsync, shown =>
            Has(shown, "lag", victim, value => value > 0) && Has(shown, "lag", other, value => value == 0));

        Task<MetricSample[]> FollowersAsync() => Task.FromResult<MetricSample[]>(
            [.. gauge.Collect().Where(measured => measured.Name.StartsWith("raftsim.follower.", StringComparison.Ordinal))]);

        static bool Is(MetricSample measured, LocalServer server) =>
            (string)measured.Tags["follower.id"]! == server.Status.Id.Value
            && (string)measured.Tags["follower.name"]! == server.Name;

        static bool Has(IReadOnlyList<MetricSample> shown, string name, LocalServer server, Func<double, bool> condition) =>
            shown.Any(measured => measured.Name == "raftsim.follower." + name
                && Is(measured, server) && condition(measured.Value));
    }

    // Each entry that a leader accepts has one commit latency, which is measured before the caller gets its
    // reply. The first entry of a log is not a proposal, so it has none.
    [Fact]
    public async Task Every_entry_that_the_leader_accepted_has_one_commit_latency()
    {
        using MetricRecorder gauge = new("commits");
        await using ServerHost server = await TestBed.StartSingleAsync(new SumMachine(), options => options.Name = "commits");
        for (int i = 0; i < 10; i++)
        {
            CommandReply reply = Assert.IsType<CommandReply>(await server.RequestAsync(SumMachine.Add(1)).DefaultTimeout());
            Assert.InRange((ulong)gauge.Of("raftsim.commit.duration").Count,
                reply.Index.Value - 1, server.Status.Commit.Value - 1);
        }

        AssertEach(gauge.Of("raftsim.commit.duration"),
            measured => Assert.InRange(measured.Value, double.Epsilon, Wait.Timeout.TotalSeconds));
        Assert.InRange(gauge.Of("raftsim.apply.duration").Count, 1, 10);
        AssertEach(gauge.Of("raftsim.apply.duration"),
            measured => Assert.InRange(measured.Value, 0, Wait.Timeout.TotalSeconds));
    }

    [Fact]
    public async Task A_follower_has_no_commit_latency()
    {
        using MetricRecorder gauge = new("replicates-");
        await using LocalCluster cluster = await StartAsync("replicates-");
        LocalServer leader = await cluster.WaitForLeaderAsync().DefaultTimeout();
        await AddAsync(cluster.Servers.First(server => server != leader));

        // The follower may deliver the reply before the leader has finished the step that sent it.
        CommandReply reply = await AddAsync(leader);

        IReadOnlyList<MetricSample> taken = gauge.Of("raftsim.commit.duration");

        AssertEach(taken, measured => Assert.Equal(leader.Name, measured.Server));
        Assert.InRange((ulong)taken.Count, reply.Index.Value - 1, leader.Status.Commit.Value - 1);
    }

    [Fact]
    public async Task The_apply_queue_grows_while_the_state_machine_is_blocked()
    {
        using MetricRecorder gauge = new("blocked");
        using Gate gate = new();
        await using ServerHost server = await TestBed.StartSingleAsync(
            new StubStateMachine { OnApply = (_, _) => gate.Pass() }, options => options.Name = "blocked");
        Task first = server.RequestAsync(new ProposeRequest(new byte[1]));
        await gate.WhenReachedAsync();
        Task second = server.RequestAsync(new ProposeRequest(new byte[1]));

        await Wait.UntilAsync(() => gauge.Collect().Any(one => one is { Name: "raftsim.apply.queue.depth", Value: > 0 }));
        gate.Open();

        await Task.WhenAll(first, second).DefaultTimeout();
        await Wait.UntilAsync(() => gauge.Collect().Any(one => one is { Name: "raftsim.apply.queue.depth", Value: 0 }));
    }

    [Fact]
    public async Task Syncs_and_queues_are_measured_with_files_and_TCP()
    {
        using MetricRecorder gauge = new("real-");
        using TempDirectory directory = new();
        await using LocalCluster cluster = await TestBed.StartAsync(
            directory: directory.Path,
            stateMachine: _ => new SumMachine(),
            configure: options => options.Name = "real-" + options.Name);
        LocalServer leader = await cluster.WaitForLeaderAsync().DefaultTimeout();
        await AddAsync(leader);

        IReadOnlyList<MetricSample> shown = gauge.Collect();

        foreach (string kind in new[] { "file", "folder" })
        {
            Assert.Contains(gauge.Of("raftsim.disk.sync.duration"), measured => measured is { Value: > 0 }
                && measured.Server == leader.Name && (string)measured.Tags["kind"]! == kind);
        }

        foreach (string queue in new[] { "disk.queue", "apply.queue", "inbox" })
        {
            Assert.Single(shown, measured => measured.Name == $"raftsim.{queue}.depth" && measured.Server == leader.Name);
        }

        Assert.Contains(shown, measured => measured is { Name: "raftsim.transport.queue.depth" }
            && measured.Server == leader.Name && measured.Tags["lane"] is "Control"
            && cluster.Servers.Any(server => server != leader && measured.Tags["peer.address"] is string address
                && address == server.Address.Value));
    }

    [Fact]
    public async Task A_stopped_server_shows_nothing()
    {
        using MetricRecorder gauge = new("stops");
        await using ServiceProvider services = new ServiceCollection().AddMetrics().BuildServiceProvider();
        RaftServerOptions options = new() { Name = "stops", Ephemeral = true };
        TestBed.Configure(options);
        await using ServerHost server = new(options, meters: services.GetRequiredService<IMeterFactory>());
        await TestReport.Current.Add(server).StartAsync().DefaultTimeout();
        Assert.NotEmpty(gauge.Collect());

        await server.StopAsync().DefaultTimeout();

        Assert.Empty(gauge.Collect());
    }

    [Fact]
    public async Task Help_lists_every_instrument_with_its_unit_and_kind()
    {
        using MetricRecorder gauge = new("listed");
        await using ServerHost server = TestBed.Single(configure: options => options.Name = "listed");

        string[] made = [.. gauge.Instruments
            .Select(static one => $"{one.Name} {one.Description} ({KindOf(one)}, {one.Unit})\n")
            .Distinct().Order(StringComparer.Ordinal)];
        Golden.Check("src/RaftSim.Cli/Commands/Help/metrics.txt", string.Concat(made));

        static string KindOf(Instrument instrument)
        {
            string type = instrument.GetType().Name;
            return type[..type.IndexOf('`', StringComparison.Ordinal)]
                .Replace("Observable", "", StringComparison.Ordinal).ToLowerInvariant();
        }
    }

    private static Task<LocalCluster> StartAsync(string prefix) => TestBed.StartAsync(
        hub: new LoopbackHub { EncodesMessages = true },
        stateMachine: _ => new SumMachine(),
        configure: options => options.Name = prefix + options.Name);

    private static async Task<CommandReply> AddAsync(LocalServer through) =>
        Assert.IsType<CommandReply>(await through.RequestAsync(SumMachine.Add(1)).DefaultTimeout());
}
