using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using RaftSim.Race.Etcd;

namespace RaftSim.Race;

/// <summary>Three members of etcd with their default settings, except for a larger quota.</summary>
internal sealed class EtcdCluster : ICluster
{
    private readonly string _program;
    private readonly string _directory;
    private readonly int[] _clientPorts;
    private readonly int[] _peerPorts;
    private readonly ChildProcess?[] _members = new ChildProcess?[3];
    private readonly GrpcChannel[] _channels;
    private readonly PutRequest _write;
    private readonly RangeRequest _read;

    public EtcdCluster(string program, string directory, byte[] key, byte[] value)
    {
        _program = program;
        _directory = directory;
        int[] ports = Ports.Free(6);
        _clientPorts = ports[..3];
        _peerPorts = ports[3..];
        _channels = [.. _clientPorts.Select(static port => Channels.To(port))];
        _write = new() { Key = ByteString.CopyFrom(key), Value = ByteString.CopyFrom(value) };
        _read = new() { Key = _write.Key };
    }

    public string Name => "etcd";

    public IReadOnlyList<(string Mode, Func<int, int, TimeSpan, Task<Load>> Measure)> WriteModes =>
        [("gRPC", (member, clients, duration) => Load.MeasureAsync(clients, duration, () => WriteAsync(member, default)))];

    public IReadOnlyList<(string Mode, Func<int, int, TimeSpan, Task<Load>> Measure)> ReadModes =>
        [("gRPC", (member, clients, duration) => Load.MeasureAsync(clients, duration, () => ReadAsync(member)))];

    public async Task StartAsync()
    {
        for (int i = 0; i < 3; i++)
        {
            Restart(i);
        }

        await Polling.UntilAsync(async () => await LeaderAsync() >= 0, "etcd elects no leader");
    }

    public async Task<int> LeaderAsync()
    {
        for (int i = 0; i < 3; i++)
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

    public void Kill(int member) => _members[member]?.Kill();

    public void Restart(int member)
    {
        string client = $"http://127.0.0.1:{_clientPorts[member]}";
        string peer = $"http://127.0.0.1:{_peerPorts[member]}";
        string all = string.Join(',', _peerPorts.Select((port, i) => $"m{i}=http://127.0.0.1:{port}"));
        _members[member] = new ChildProcess(
            _program,
            "--name", $"m{member}",
            "--data-dir", Path.Combine(_directory, $"m{member}"),
            "--listen-client-urls", client,
            "--advertise-client-urls", client,
            "--listen-peer-urls", peer,
            "--initial-advertise-peer-urls", peer,
            "--initial-cluster", all,

            // etcd keeps every version of a value. With large ones, it would reach its default of 2 GiB and refuse writes.
            "--quota-backend-bytes", "8589934592",
            "--log-level", "error");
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
