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

    public EtcdCluster(string program, string directory, byte[] key, byte[] value, int members = 3)
    {
        _program = program;
        _directory = directory;
        _members = new ChildProcess?[members];
        int[] ports = Ports.Free(2 * members);
        _clientPorts = ports[..members];
        _peerPorts = ports[members..];
        _channels = [.. _clientPorts.Select(static port => Channels.To(port))];
        _write = new() { Key = ByteString.CopyFrom(key), Value = ByteString.CopyFrom(value) };
        _read = new() { Key = _write.Key };
    }

    public string Name => "etcd";

    public int Size => _members.Length;

    public IReadOnlyList<(string Mode, Func<int, int, TimeSpan, Task<Load>> Measure)> WriteModes =>
        [("gRPC", (member, clients, duration) => Load.MeasureAsync(clients, duration, () => WriteAsync(member)))];

    public IReadOnlyList<(string Mode, Func<int, int, TimeSpan, Task<Load>> Measure)> ReadModes =>
        [("gRPC", (member, clients, duration) => Load.MeasureAsync(clients, duration, () => ReadAsync(member)))];

    public async Task StartAsync()
    {
        for (int i = 0; i < Size; i++)
        {
            Start(i);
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

    public async Task WriteAsync(int member) => await new KV.KVClient(_channels[member]).PutAsync(_write);

    private async Task ReadAsync(int member) =>
        ReadRace.RequireValue((await new KV.KVClient(_channels[member]).RangeAsync(_read)).Kvs[0].Value.Length);

    public ChildProcess? ProcessOf(int member) => _members[member];

    private void Start(int member)
    {
        string client = $"http://127.0.0.1:{_clientPorts[member]}";
        string peer = $"http://127.0.0.1:{_peerPorts[member]}";
        string all = string.Join(',', _peerPorts.Select((port, i) => $"m{i}=http://127.0.0.1:{port}"));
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
        _members[member] = new(_program, arguments);
    }

    public ValueTask DisposeAsync()
    {
        foreach (IDisposable? part in _channels.Concat<IDisposable?>(_members))
        {
            part?.Dispose();
        }

        return default;
    }
}
