using System.Diagnostics;

namespace RaftSim.Race;

/// <summary>Linux network namespaces on one bridge, one for each member of a cluster, so that its link can be cut.</summary>
internal sealed class MemberNetwork : IDisposable
{
    private static int _subnets;

    private readonly int _subnet = ++_subnets;

    // A namespace exists as long as a process is in it.
    private readonly List<ChildProcess> _namespaces = [];

    private MemberNetwork()
    {
    }

    /// <summary>Whether this process has no route, so that new links cannot disturb a real network.</summary>
    public static bool IsIsolated => OperatingSystem.IsLinux() && File.ReadLines("/proc/net/route").Count() <= 1;

    private string Bridge => $"bridge{_subnet}";

    public static async Task<MemberNetwork> CreateAsync(int members)
    {
        MemberNetwork network = new();
        Run("ip link set lo up");

        // Without an address of its own, a bridge takes that of a link, and changes it when that link is cut.
        Run($"ip link add {network.Bridge} address 02:00:00:00:00:01 up type bridge");
        Run($"ip address add 10.0.{network._subnet}.254/24 dev {network.Bridge}");
        for (int member = 0; member < members; member++)
        {
            await network.AddAsync(member);
        }

        return network;
    }

    public string HostOf(int member) => $"10.0.{_subnet}.{member + 1}";

    /// <summary>Starts a program in the namespace of a member.</summary>
    public ChildProcess Start(int member, string program, IEnumerable<string> arguments) =>
        new("nsenter", ["--net", $"--target={_namespaces[member].Id}", program, .. arguments]);

    /// <summary>Drops all packets from and to a member. Its interface stays up, so no socket reports an error.</summary>
    public void Cut(int member) => Run($"ip link set {LinkOf(member)} nomaster");

    public void Connect(int member) => Run($"ip link set {LinkOf(member)} master {Bridge}");

    public void Dispose() => _namespaces.ForEach(static process => process.Dispose());

    private static void Run(string command)
    {
        using Process shell = Process.Start("sh", ["-c", command]);
        shell.WaitForExit();
        if (shell.ExitCode != 0)
        {
            throw new InvalidOperationException($"\"{command}\" has failed");
        }
    }

    private string LinkOf(int member) => $"link{_subnet}-{member}";

    private async Task AddAsync(int member)
    {
        ChildProcess process = new("unshare", "--net", "cat");
        _namespaces.Add(process);
        await process.RequestAsync("cat echoes this once its namespace exists");

        string inside = $"nsenter --net --target={process.Id}";
        Run($"ip link add {LinkOf(member)} up type veth peer name eth0 netns {process.Id}");
        Run($"{inside} ip address add {HostOf(member)}/24 dev eth0");
        Run($"{inside} ip link set eth0 up");
        Run($"{inside} ip link set lo up");
        Connect(member);
    }
}
