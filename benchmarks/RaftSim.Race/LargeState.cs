using System.Diagnostics;
using System.Globalization;
using RaftSim.Runtime;

namespace RaftSim.Race;

/// <summary>
/// Fills a cluster with a state of one size, and takes it through restarts, backups, a new follower and a restore. After each
/// step that could change the state, it checks every row.
/// </summary>
internal sealed class LargeState(LargeCluster cluster, string directory, int megabytes)
{
    private readonly int _rows = (int)Math.Ceiling(megabytes * 1e6 / Rows.ValueBytes);
    private readonly string _archive = Path.Combine(directory, "backup.snap");
    private readonly List<(string Measure, string Result)> _results = [];

    // The peak memory of each member under small writes, in MiB.
    private double[] _baselineMemory = [];

    /// <summary>Returns the same metrics in the same order for every size.</summary>
    public async Task<IReadOnlyList<(string Measure, string Result)>> RunAsync()
    {
        await FillAsync();
        await RestartAsync();
        await SaveAsync();
        await ReplaceFollowerAsync();
        await RestoreAsync();
        return _results;
    }

    private async Task FillAsync()
    {
        ServerHost.InitCluster(cluster.DirectoryOf(0));
        foreach (int member in LargeCluster.Members)
        {
            cluster.Start(member);
        }

        await cluster.SendAllAsync("catch up");
        int leader = await cluster.LeaderAsync();
        double seconds = await TimeAsync(async () =>
        {
            await cluster.SendAsync(leader, "write", _rows, false);
            await cluster.SendAllAsync("catch up");
        });
        double bytes = new Rows(_rows, IsChanged: false).CommandBytes;
        Add("filling", $"{seconds:0.0} s, {bytes / 1e6 / seconds:0} MB/s");
        Add("peak memory while filling", $"{LargeCluster.Members.Max(cluster.PeakOf):0} MiB");
        Add("bytes written by a server for a byte of commands", $"{LargeCluster.Members.Max(cluster.WrittenBy) / bytes:0.0}");
    }

    private async Task RestartAsync()
    {
        List<(double Seconds, double Peak, long Written)> restarts = [];
        int leader = await cluster.LeaderAsync();
        foreach (int member in LargeCluster.Members.OrderBy(member => member == leader))
        {
            cluster.Kill(member);
            restarts.Add((await TimeAsync(() => StartAsync(member)), cluster.PeakOf(member), cluster.WrittenBy(member)));
        }

        Add("restart after SIGKILL", $"{Report.Median(restarts.Select(static one => one.Seconds)):0.00} s");
        Add("peak memory of a restart", $"{restarts.Max(static one => one.Peak):0} MiB");
        Add("written by a restart", $"{restarts.Max(static one => one.Written) / 1e6:0} MB");
    }

    private async Task SaveAsync()
    {
        int leader = await cluster.LeaderAsync();

        // The servers have just started, so the first writes wait for the JIT compiler.
        await cluster.SendAsync(leader, "load");
        cluster.ResetPeaks();
        Load baseline = Load.Parse(await cluster.SendAsync(leader, "load"));
        _baselineMemory = [.. LargeCluster.Members.Select(cluster.PeakOf)];
        Add("normal memory", $"{_baselineMemory.Min():0} to {_baselineMemory.Max():0} MiB");

        Load during = Load.Parse(await cluster.SendAsync(leader, "load and save", _archive));
        Add("p99 of writes: usual, during a backup, ratio",
            $"{baseline.P99:0.0} ms, {during.P99:0.0} ms, {during.P99 / baseline.P99:0.00}");
        Add("commits/s: usual, during a backup", $"{baseline.PerSecond:0}, {during.PerSecond:0}");
        Add("backup under writes: memory above normal", $"{AboveBaseline()}");

        // The archive that is restored later is the one that was made under writes.
        string other = _archive + ".idle";
        await CompareAsync("backup", leader, () => cluster.SendAsync(leader, "save", other));
        File.Delete(other);

        // This checks the restarts, too. Reading everything right after them would have raised the memory baseline.
        await CheckAsync(isChanged: false);
    }

    private async Task ReplaceFollowerAsync()
    {
        int leader = await cluster.LeaderAsync();
        int follower = (leader + 1) % LargeCluster.Size;
        await cluster.SendAsync(leader, "write", _rows, true);
        await cluster.SendAllAsync("catch up");
        double copy = TimeCopy(leader);
        cluster.ResetPeaks();
        cluster.Kill(follower);
        Directory.Delete(cluster.DirectoryOf(follower), recursive: true);
        cluster.Start(follower);
        Add("new follower: wait for its admission", $"{await TimeAsync(() => cluster.SendAsync(follower, "join")):0.0} s");
        Compare("new follower", await TimeAsync(() => cluster.SendAsync(follower, "catch up")), copy);
        await CheckAsync(isChanged: true);
    }

    private async Task RestoreAsync()
    {
        int leader = await cluster.LeaderAsync();
        await CompareAsync("restore", leader, async () =>
        {
            await cluster.SendAsync(leader, "restore", _archive);
            await cluster.SendAllAsync("catch up");
        });
        await CheckAsync(isChanged: false);
    }

    private Task<string> StartAsync(int member)
    {
        cluster.Start(member);
        return cluster.SendAsync(member, "catch up");
    }

    private async Task CheckAsync(bool isChanged)
    {
        await cluster.SendAllAsync("catch up");
        await cluster.SendAllAsync("check", _rows, isChanged);
    }

    private async Task CompareAsync(string step, int leader, Func<Task> work)
    {
        double copy = TimeCopy(leader);
        cluster.ResetPeaks();
        Compare(step, await TimeAsync(work), copy);
    }

    private void Compare(string step, double seconds, double copy)
    {
        Add($"{step}: time, that of a copy, ratio of speeds", $"{seconds:0.00} s, {copy:0.00} s, {copy / seconds:0.00}");
        Add($"{step}: memory above normal", $"{AboveBaseline()}");
    }

    private string AboveBaseline() => string.Join(", ", LargeCluster.Members.Select(member =>
        (int)Math.Round(cluster.PeakOf(member) - _baselineMemory[member]))) + " MiB";

    // Returns the seconds that it takes to copy the database and fsync the copy.
    private double TimeCopy(int member)
    {
        FileInfo database = new DirectoryInfo(cluster.DirectoryOf(member))
            .EnumerateFiles("*.db", SearchOption.AllDirectories).MaxBy(static file => file.Length)!;
        string copy = Path.Combine(directory, "copy");
        long startedAt = Stopwatch.GetTimestamp();
        database.CopyTo(copy);
        using (FileStream file = File.OpenWrite(copy))
        {
            file.Flush(flushToDisk: true);
        }

        double seconds = Stopwatch.GetElapsedTime(startedAt).TotalSeconds;
        File.Delete(copy);
        return seconds;
    }

    private static async Task<double> TimeAsync(Func<Task> work)
    {
        long startedAt = Stopwatch.GetTimestamp();
        await work();
        return Stopwatch.GetElapsedTime(startedAt).TotalSeconds;
    }

    private void Add(string measure, FormattableString result)
    {
        _results.Add((measure, result.ToString(CultureInfo.InvariantCulture)));
        Console.Error.WriteLine($"{megabytes} MB, {measure}: {_results[^1].Result}");
    }
}
