using System.Globalization;
using System.Text.Json.Serialization;
using System.Text.RegularExpressions;
using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests the replay check on real servers, with a build that rounds in another way.</summary>
public sealed partial class ChangedReplayTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private MidpointRounding _rounding = MidpointRounding.ToEven;
    private long _accepted;
    private int _version;

    [GeneratedRegex(@"has changed State\.Balance, .* AcceptReplay=(?<value>\d+);", RegexOptions.ExplicitCapture, 1_000)]
    private static partial Regex Error { get; }

    public void Dispose() => _directory.Dispose();

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_server_stops_with_its_data_intact_and_one_value_accepts_the_change_on_all(string engine)
    {
        await using LocalCluster cluster = await StartAsync(engine, servers: 3);
        await DepositAsync(cluster);
        LocalServer first = cluster.Servers[0];
        await first.StopAsync().DefaultTimeout();

        _rounding = MidpointRounding.AwayFromZero;
        long value = await ValueInErrorAsync(first);
        _rounding = MidpointRounding.ToEven;
        await first.StartAsync().DefaultTimeout();
        await cluster.StabilizeAsync();
        Assert.Equal(1.20m, await BalanceAsync(first));

        await Task.WhenAll(cluster.Servers.Select(static server => server.StopAsync())).DefaultTimeout();
        _rounding = MidpointRounding.AwayFromZero;
        foreach (LocalServer server in cluster.Servers)
        {
            server.Options.AcceptReplay = value;
            await server.StartAsync().DefaultTimeout();
        }

        await cluster.StabilizeAsync();
        Assert.Equal([1.30m, 1.30m, 1.30m], await Task.WhenAll(cluster.Servers.Select(BalanceAsync)));
        await first.StopAsync().DefaultTimeout();
        _rounding = MidpointRounding.ToEven;
        Assert.Equal(value + 1, await ValueInErrorAsync(first));
    }

    // Its snapshot follows a change of CodeVersion, and so has a running checksum of format 2.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_stored_record_of_format_1_is_compared(string engine)
    {
        await Archives.ExtractStoredAsync($"applied-{engine}.tar.gz", _directory.Path);
        string path = Path.Combine(_directory.Path, "s1", AppliedFile.FileName);
        byte[] stored = await File.ReadAllBytesAsync(path);
        _accepted = 2027010901;
        _version = 1;
        await using LocalCluster cluster = await StartAsync(engine, servers: 2);
        Assert.Equal(1.20m, await BalanceAsync(cluster.Servers[0]));
        await cluster.Servers[0].StopAsync().DefaultTimeout();
        await File.WriteAllBytesAsync(path, stored);

        _rounding = MidpointRounding.AwayFromZero;
        Assert.Equal(_accepted + 1, await ValueInErrorAsync(cluster.Servers[0]));
    }

    [Fact]
    public async Task A_damaged_record_or_one_of_a_later_format_is_ignored()
    {
        AppliedFile file = new(_directory.Path);
        file.Record(new(new(5), Entry: 6, Layout: 7, Accepted: 8, [new("State", 1, 2, 3)])
        {
            Skipped = new(4), ConvertedFrom = new(0),
        });
        await file.Written;
        string path = Path.Combine(_directory.Path, AppliedFile.FileName);
        byte[] whole = await File.ReadAllBytesAsync(path);
        AppliedState read = file.Read()!;
        Assert.Equal(new(new(5), 6, 7, 8, read.Members) { Skipped = new(4), ConvertedFrom = new(0) }, read);
        Assert.Equal(new("State", 1, 2, 3), Assert.Single(read.Members));

        for (int at = 0; at < whole.Length; at++)
        {
            await File.WriteAllBytesAsync(path, [.. whole[..at], (byte)(whole[at] + 1), .. whole[(at + 1)..]]);
            Assert.Null(file.Read());
            await File.WriteAllBytesAsync(path, whole[..at]);
            Assert.Null(file.Read());
        }
    }

    private static async Task DepositAsync(LocalCluster cluster)
    {
        await using (ClientSession session = await TestBed.OpenSessionAsync(await cluster.WaitForLeaderAsync().DefaultTimeout()))
        {
            await session.ApplyAsync<decimal, bool>(1.25m, RoundingJson.Default).DefaultTimeout();
        }

        await cluster.StabilizeAsync();
    }

    private static async Task<decimal> BalanceAsync(LocalServer server) => RaftSerializer.Json(RoundingJson.Default)
        .Read<decimal>((await TestBed.ReplyAsync<QueryReply>(server, new QueryRequest("true"u8.ToArray()))).Result);

    // The replay may end before the start does, or after it.
    private static async Task<long> ValueInErrorAsync(LocalServer server)
    {
        ServerFailedException failure = await Assert.ThrowsAsync<ServerFailedException>(async () =>
        {
            await server.StartAsync().DefaultTimeout();
            await server.Host!.Completion.DefaultTimeout();
        });
        Assert.Matches(Error, failure.Message);
        return long.Parse(Error.Match(failure.Message).Groups["value"].Value, CultureInfo.InvariantCulture);
    }

    private Task<LocalCluster> StartAsync(string engine, int servers) =>
        TestBed.StartAsync(servers, _directory.Path, new(), _ => new Bank(_rounding, _version), Configure, engine);

    private void Configure(RaftServerOptions options)
    {
        TestBed.KeepDeadServers(options);
        options.AcceptReplay = _accepted;
    }

    internal sealed record Account(decimal Balance);

    [JsonSerializable(typeof(Account)), JsonSerializable(typeof(bool))]
    internal sealed partial class RoundingJson : JsonSerializerContext;

    private sealed class Bank(MidpointRounding rounding, int version)
        : TypedStateMachine<Account, decimal, bool, bool, decimal>(RoundingJson.Default, new(0))
    {
        public override int CodeVersion => version;

        protected override bool Apply(decimal command, in AppliedEntry entry)
        {
            State = new(State.Balance + Math.Round(command, 1, rounding));
            return true;
        }

        protected override decimal Query(bool query) => State.Balance;
    }
}
