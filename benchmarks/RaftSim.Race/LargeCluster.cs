using System.Globalization;

namespace RaftSim.Race;

/// <summary>Three processes of <see cref="LargeMember"/>, with their statistics from /proc.</summary>
internal sealed class LargeCluster(string directory, string engine) : IDisposable
{
    public const int Size = 3;

    private static readonly TimeSpan _commandTimeout = TimeSpan.FromMinutes(10);

    private readonly string _peers = string.Join(',', Ports.Free(Size).Select((port, i) => $"s{i}=127.0.0.1:{port}"));
    private readonly ChildProcess?[] _members = new ChildProcess?[Size];

    public static IEnumerable<int> Members => Enumerable.Range(0, Size);

    public string DirectoryOf(int member) => Path.Combine(directory, $"s{member}");

    public void Start(int member)
    {
        _members[member]?.Dispose();
        _members[member] = new ChildProcess(
            "env",
            $"DOTNET_GCHeapHardLimit={LargeMember.HeapBytes:x}",
            "dotnet",
            typeof(Program).Assembly.Location,
            "large-member",
            $"s{member}",
            _peers,
            DirectoryOf(member),
            engine);
    }

    /// <summary>Kills a member with SIGKILL.</summary>
    public void Kill(int member) => _members[member]?.Kill();

    /// <summary>Sends a command to a member, and returns its response once it has been executed.</summary>
    public Task<string> SendAsync(int member, params object[] arguments) =>
        _members[member]!.RequestAsync(string.Join('\t', arguments)).WaitAsync(_commandTimeout);

    public Task SendAllAsync(params object[] arguments) => Task.WhenAll(Members.Select(member => SendAsync(member, arguments)));

    public async Task<int> LeaderAsync()
    {
        int leader = -1;
        await Polling.UntilAsync(
            async () =>
            {
                leader = Array.IndexOf(await Task.WhenAll(Members.Select(member => SendAsync(member, "leads"))), "yes");
                return leader >= 0;
            },
            "RaftSim elects no leader");
        return leader;
    }

    /// <summary>Returns the bytes that a member has written to files since its start, also through mapped pages.</summary>
    public long WrittenBy(int member) => Read(member, "io", "write_bytes:");

    /// <summary>Returns the peak of a member's resident memory since its start or <see cref="ResetPeaks"/>, in MiB.</summary>
    public double PeakOf(int member) => Read(member, "status", "VmHWM:") / 1024.0;

    public void ResetPeaks()
    {
        foreach (int member in Members)
        {
            File.WriteAllText(PathOf(member, "clear_refs"), "5");
        }
    }

    public void Dispose() => Array.ForEach(_members, static member => member?.Dispose());

    private string PathOf(int member, string file) => $"/proc/{_members[member]!.Id}/{file}";

    private long Read(int member, string file, string name) => long.Parse(
        File.ReadLines(PathOf(member, file))
            .First(line => line.StartsWith(name, StringComparison.Ordinal))
            .Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries)[1],
        CultureInfo.InvariantCulture);
}
