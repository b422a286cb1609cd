using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using RaftSim.Race.Etcd;

namespace RaftSim.Race;

/// <summary>Members of etcd with their default settings, except for a larger quota.</summary>
internal sealed class EtcdCluster : ICluster
{
    private readonly string _program;
    private readonly string _directory;
    private readonly int[] _clientPorts;
    private readonly int[] _peerPorts;
    private readonly ChildProcess?[] _members;
    private readonly GrpcChannel[] _channels;
    private readonly PutRequest _write;
    private readonly RangeRequest _read;

    public EtcdCluster(string program, string directory, byte[] key, byte[] value, int members = 3, MemberNetwork? network = null)
    {
        _program = program;
        _directory = directory;
        Network = network;
        _members = new ChildProcess?[members];
        int[] ports = Ports.Free(2 * members);
        _clientPorts = ports[..members];
        _peerPorts = ports[members..];
        _channels = [.. _clientPorts.Select((port, member) => Channels.To(port, host: HostOf(member)))];
        _write = new() { Key = ByteString.CopyFrom(key), Value = ByteString.CopyFrom(value) };
        _read = new() { Key = _write.Key };
    }

    public string Name => "etcd";

    public int Size => _members.Length;

    public MemberNetwork? Network { get; }

    public IReadOnlyList<(string Mode, Func<int, int, TimeSpan, Task<Load>> Measure)> WriteModes =>
        [("gRPC", (member, clients, duration) => Load.MeasureAsync(clients, duration, () => WriteAsync(member, default)))];

    public IReadOnlyList<(string Mode, Func<int, int, TimeSpan, Task<Load>> Measure)> ReadModes =>
        [("gRPC", (member, clients, duration) => Load.MeasureAsync(clients, duration, () => ReadAsync(member)))];

    public async Task StartAsync()
    {
        for (int i = 0; i < Size; i++)
        {
            Restart(i);
        }

        await Polling.UntilAsync(async () => await LeaderAsync() >= 0, "etcd elects no leader");
    }

    public async Task<int> LeaderAsync()
    {
        for (int i = 0; i < Size; i++)
        {
            try
            {
                StatusResponse status = await new Maintenance.MaintenanceClient(_channels[i]).StatusAsync(
                    new(), deadline: DateTime.UtcNow.AddSeconds(1));
                if (status.Leader != 0 && status.Leader == status.Header.MemberId)
                {
                    return i;
                }
            }
            catch (RpcException)
            {
                // It is dead or starting.
            }
        }

        return -1;
    }

    public async Task WriteAsync(int member, CancellationToken cancellation) =>
        await new KV.KVClient(_channels[member]).PutAsync(_write, cancellationToken: cancellation);

    private async Task ReadAsync(int member) =>
        ReadRace.RequireValue((await new KV.KVClient(_channels[member]).RangeAsync(_read)).Kvs[0].Value.Length);

    public ChildProcess? ProcessOf(int member) => _members[member];

    private string HostOf(int member) => Network?.HostOf(member) ?? "127.0.0.1";

    public void Restart(int member)
    {
        string client = $"http://{HostOf(member)}:{_clientPorts[member]}";
        string peer = $"http://{HostOf(member)}:{_peerPorts[member]}";
        string all = string.Join(',', _peerPorts.Select((port, i) => $"m{i}=http://{HostOf(i)}:{port}"));
        string[] arguments =
        [
            "--name", $"m{member}",
            "--data-dir", Path.Combine(_directory, $"m{member}"),
            "--listen-client-urls", client,
            "--advertise-client-urls", client,
            "--listen-peer-urls", peer,
            "--initial-advertise-peer-urls", peer,
            "--initial-cluster", all,

            // etcd keeps every version of a value. With large ones, it would reach its default of 2 GiB and refuse writes.
            "--quota-backend-bytes", "8589934592",
            "--log-level", "error",
        ];
        _members[member] = Network?.Start(member, _program, arguments) ?? new(_program, arguments);
    }

    public ValueTask DisposeAsync()
    {
        foreach (IDisposable? part in _channels.Concat<IDisposable?>(_members).Append(Network))
        {
            part?.Dispose();
        }

        return default;
    }
}
