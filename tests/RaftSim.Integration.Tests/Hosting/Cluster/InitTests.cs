using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Runtime;
using RaftSim.Server;
using static RaftSim.Integration.Tests.Hosting.Machines;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests that servers with data directories form a cluster only when an operator has just asked for it.</summary>
[TestGroup(TestGroup.Bursty)]
public sealed class InitTests
{
    private const string NoData = "has no data, and has found no cluster";
    private const string Advice =
        NoData + @"\..* If it had data, .* bring that back; .* help missing-data\..* Only to create .* 'raftsim storage init";
    private const string Withdraws = "withdraws the request for a new cluster, because ";

    public static TheoryData<string, string, string> Recipes { get; } = new()
    {
        { Engines.Builtin, "s1,s2,s3", "s1,s2,s3" },
        { Engines.Builtin, "s1,s2,s3", "" },
        { Engines.Builtin, "s1", "s1,s2,s3" },
        { Engines.Builtin, "", "s1,s2,s3" },
        { Engines.DotNext, "s1,s2,s3", "s1,s2,s3" },
        { Engines.DotNext, "s1", "s1,s2,s3" },
    };

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Servers_say_what_they_wait_for_until_any_one_is_initialized(string engine)
    {
        await using Machines servers = new(engine, Three, Three);
        await servers.StartAllAsync("s1", "s2");
        ServerHost last = await servers.StartAsync("s3", static options => options.RequestTimeout = Duration.Seconds(1));

        string logged = (await EventAsync("s1", NoData)).Event.Text;
        Assert.Matches(Advice, logged);
        Assert.Contains($"--data-dir {ShellArgument.Quote(servers.PathOf("s1"))}'", logged, StringComparison.Ordinal);
        HealthCheckResult health = await TestBed.CheckHealthAsync(last, Wait.Timeout);
        Assert.Equal(HealthStatus.Unhealthy, health.Status);
        Assert.Matches(Advice, health.Description);
        RaftRequestException failure = await Assert.ThrowsAsync<RaftRequestException>(() => last.GetAutopilotAsync());
        Assert.Equal(RaftRequestError.NoLeader, failure.Error);
        Assert.Matches(Advice, failure.Message);
        Assert.DoesNotContain("--data-dir", failure.Message, StringComparison.Ordinal);
        ServerReply stale = await last.RequestAsync(new QueryRequest(new byte[1], Stale: true)).DefaultTimeout();
        Assert.Matches(Advice, Assert.IsType<ErrorReply>(stale).Text);
        await servers.WaitForStatusAsync("s2", 3, NoData, "bring that back", "raftsim storage init");

        Assert.True(servers.Init("s3"));

        await servers.StabilizeAsync(Three);
        Assert.Empty(servers.RequestsOf("s3"));
    }

    [Theory]
    [MemberData(nameof(Recipes))]
    public async Task Servers_without_their_volumes_wait_for_them(string engine, string peers, string join)
    {
        await using Machines servers = new(engine, Names(peers), Names(join));
        await servers.FormAsync();
        await servers.StopAsync(Three);
        Array.ForEach(Three, name => servers.Move(name, $"{name}-volume"));
        TestReport.Current.Clear();

        await servers.StartAllAsync(Three);
        await EventAsync("s1", NoData);
        await servers.WaitForStatusAsync("s1", 3, NoData);
        await servers.StopAsync(Three);

        AssertEach(Three, name => Assert.Equal(LogIndex.Zero, servers[name].Status.LastIndex));
        Array.ForEach(Three, name => servers.Move(name, $"{name}-mount-point"));
        Array.ForEach(Three, name => servers.Move($"{name}-volume", name));
        await servers.StartAllAsync(Three);
        Assert.Equal(3, await TestBed.SumAsync(await servers.StabilizeAsync(Three)));
    }

    [Theory]
    [MemberData(nameof(Recipes))]
    [Slow]
    public async Task A_server_that_is_initialized_after_a_lost_disk_rejoins(string engine, string peers, string join)
    {
        await using Machines servers = new(engine, Names(peers), Names(join));
        await servers.FormAsync();
        await servers.StopAsync("s1");
        servers.Move("s1", "lost");

        Assert.True(servers.Init("s1"));
        await servers.StartAsync("s1", static options => options.FormationDelay = Duration.Seconds(600));

        await EventAsync("s1", Withdraws + "the server at");
        await servers.StabilizeAsync(Three);
        Assert.Equal(3, await TestBed.SumAsync(servers["s1"]));
        Assert.Empty(servers.RequestsOf("s1"));
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_member_changes_nothing_whether_it_runs_or_not(string engine)
    {
        await using Machines servers = new(engine, [], []);
        string directory = servers.PathOf("s1");
        Assert.StartsWith("Done: ", await InitAsync(), StringComparison.Ordinal);
        await TestBed.AddAsync(await servers.StartAsync("s1"), 1);

        Assert.Equal($"{directory} already belongs to a cluster. Nothing has changed.\n", await InitAsync());
        await servers.StopAsync("s1");
        string before = StoredDirectory.Fingerprint(directory);

        Assert.False(servers.Init("s1"));
        Assert.Equal(before, StoredDirectory.Fingerprint(directory));
        Assert.Empty(servers.RequestsOf("s1"));
        Assert.EndsWith(
            $"must be the directory of one server, such as {Path.Combine(".", "s1")}",
            await InProcess.FailAsync(servers.PathOf(""), null, "storage", "init", "--data-dir", "."), StringComparison.Ordinal);

        async Task<string> InitAsync() =>
            (await InProcess.EndAsync(0, ".", null, "storage", "init", "--data-dir", directory)).Out;
    }

    [Fact]
    [Vetted]
    public async Task A_single_server_forms_no_cluster_unasked()
    {
        await using Machines servers = new(Engines.Builtin, ["s1"], []);

        await servers.StartAsync("s1");

        await EventAsync("s1", NoData);
        Assert.True(servers["s1"].Status.Cluster.IsNone);
    }

    // Few file systems store such a date, but tmpfs does.
    [FactOn(Systems.Linux)]
    public async Task A_request_with_a_date_beyond_9999_is_ignored()
    {
        string directory = Path.Combine("/dev/shm", Path.GetRandomFileName());
        try
        {
            InitFile request = new(directory);
            request.Create();
            await using ChildServer touch = ChildServer.Run(directory, "sh", "-c", "touch -d @300000000000 init-*");
            Assert.Equal(0, await touch.EndAsync());

            Assert.Equal((false, "outside the years 1 to 9999"), (request.IsPending(), request.DescribeExpiredDate()));
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    [Fact]
    public async Task A_server_says_why_it_ignores_a_request_until_it_gets_a_new_one()
    {
        await using Machines servers = new(Engines.Builtin, ["s1"], []);
        servers.Init("s1");
        File.SetLastWriteTimeUtc(servers.RequestsOf("s1")[0], new DateTime(2020, 1, 2, 3, 4, 5, DateTimeKind.Utc));

        await servers.StartAsync("s1");

        const string Cause = "is dated 2020-01-02T03:04:05Z, over an hour before the system date";
        Assert.Matches(Advice, (await EventAsync("s1", Cause)).Event.Text);
        await servers.WaitForStatusAsync("s1", 3, Cause);
        servers.Init("s1");
        await servers.StabilizeAsync("s1");
    }

    [Fact]
    public void A_file_is_refused_as_a_data_directory()
    {
        using TempDirectory directory = new();
        string path = Path.Combine(directory.Path, "data");
        File.WriteAllBytes(path, []);

        DataFolderException refusal = Assert.Throws<DataFolderException>(() => ServerHost.InitCluster(path));

        Assert.EndsWith("is a file, not a directory", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_ephemeral_first_peer_waits_for_those_with_data_directories()
    {
        await using Machines servers = new(Engines.Builtin, Three, []);
        await servers.StartAsync("s1", static options => options.DataFolder = null);
        await servers.StartAllAsync("s2", "s3");
        await EventAsync("s3", NoData);
        Assert.True(servers["s1"].Status.Cluster.IsNone);

        servers.Init("s2");

        await servers.StabilizeAsync(Three);
    }

    [Theory]
    [InlineData("s1,s2,s3", "it is not one of the initial peers")]
    [InlineData("", "the server at s1:1 has one, too")]
    [Vetted]
    public async Task A_server_that_is_meant_to_join_withdraws_its_request(string peers, string cause)
    {
        await using Machines servers = new(Engines.Builtin, Names(peers), ["s1", "s4"]);
        servers.Init("s1");
        servers.Init("s4");
        static void Listen(RaftServerOptions options) => options.FormationDelay = Duration.Seconds(600);

        await servers.StartAsync("s4", Listen);
        await servers.StartAsync("s1", Listen);

        await EventAsync("s4", Withdraws + cause);
        Assert.Empty(servers.RequestsOf("s4"));
    }

    private static string[] Names(string list) => list.Split(',', StringSplitOptions.RemoveEmptyEntries);
}
