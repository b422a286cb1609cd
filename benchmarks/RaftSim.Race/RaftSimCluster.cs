using System.Globalization;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using RaftSim.Grpc;
using RaftSim.Grpc.Protocol;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Race;

/// <summary>Processes with a server of RaftSim each, with its default settings.</summary>
internal sealed class RaftSimCluster : ICluster
{
    private readonly string _program;
    private readonly string _directory;
    private readonly string? _certificates;
    private readonly string _size;
    private readonly Metadata? _token;
    private readonly int[] _clientPorts;
    private readonly int[] _raftPorts;
    private readonly ChildProcess?[] _members;
    private readonly GrpcChannel[] _channels;
    private readonly GrpcChannel[] _remoteChannels;
    private readonly RemoteServer[] _remote;
    private readonly ApplyRequest _write;
    private readonly ProposeRequest _propose;
    private readonly Grpc.Protocol.QueryRequest _read;

    /// <summary>Prepares the cluster.</summary>
    /// <param name="name">The name in the results.</param>
    /// <param name="program">A build of this program, which runs the members; <see langword="null"/> for this one.</param>
    /// <param name="directory">The directory for all data.</param>
    /// <param name="key">The key that every write sets.</param>
    /// <param name="value">The value that every write sets.</param>
    /// <param name="certificates">
    /// The directory of the certificate for all ports, which then also need a token; <see langword="null"/> for neither.
    /// </param>
    /// <param name="members">The number of servers.</param>
    public RaftSimCluster(
        string name, string? program, string directory, byte[] key, byte[] value, string? certificates = null, int members = 3)
    {
        Name = name;
        _program = program ?? typeof(Program).Assembly.Location;
        _directory = directory;
        _certificates = certificates;

        // Older builds support only the default size, and accept no size argument.
        _size = value.Length == WriteRace.ValueBytes ? "" : string.Create(CultureInfo.InvariantCulture, $" {value.Length}");
        _token = certificates is null ? null : new() { { "x-nomad-token", RaceCertificate.Token } };
        _members = new ChildProcess?[members];
        int[] ports = Ports.Free(2 * members);
        _clientPorts = ports[..members];
        _raftPorts = ports[members..];
        _channels = [.. _clientPorts.Select(port => Channels.To(port, certificates))];
        _remoteChannels = [.. _clientPorts.Select(port => Channels.To(port, certificates))];
        _remote =
        [
            .. _remoteChannels.Select(channel =>
                new RemoteServer(channel) { Token = certificates is null ? null : RaceCertificate.Token }),
        ];
        byte[] command = KeyValueStore.Put(key, value);
        _write = new() { Command = ByteString.CopyFrom(command) };
        _propose = new(command);
        _read = new() { Query = ByteString.CopyFrom(key) };
    }

    public string Name { get; }

    public int Size => _members.Length;

    /// <summary>Whether the servers run on DotNext instead of the built-in engine.</summary>
    public bool UsesDotNext { get; init; }

    /// <summary>Whether to also measure a gRPC port without a server.</summary>
    public bool MeasuresEmptyPort { get; init; }

    public IReadOnlyList<(string Mode, Func<int, int, TimeSpan, Task<Load>> Measure)> WriteModes =>
    [
        ("gRPC", (member, clients, duration) => Load.MeasureAsync(clients, duration, () => WriteAsync(member))),
        ("RemoteServer", (member, clients, duration) => Load.MeasureAsync(clients, duration, () => WriteBatchedAsync(member))),
        ("in process", (member, clients, duration) => LoadInProcessAsync("load", member, clients, duration)),
        .. EmptyPort("empty gRPC port (no commits)", WriteAsync),
    ];

    public IReadOnlyList<(string Mode, Func<int, int, TimeSpan, Task<Load>> Measure)> ReadModes =>
    [
        ("gRPC", (member, clients, duration) => Load.MeasureAsync(clients, duration, () => ReadAsync(_channels[member]))),
        ("RemoteServer", (member, clients, duration) =>
            Load.MeasureAsync(clients, duration, () => ReadRace.ReadAsync(new RaftClient(_remote[member])))),
        ("in process", (member, clients, duration) => LoadInProcessAsync("read", member, clients, duration)),
        .. EmptyPort("empty gRPC port (no server)", ReadAsync),
    ];

    public async Task StartAsync()
    {
        ServerHost.InitCluster(DirectoryOf(0));
        for (int i = 0; i < Size; i++)
        {
            Start(i);
        }

        await Polling.UntilAsync(async () => await LeaderAsync() >= 0, "RaftSim elects no leader");
    }

    public async Task<int> LeaderAsync()
    {
        for (int i = 0; i < Size; i++)
        {
            if (await _members[i]!.RequestAsync("leads") is "yes")
            {
                return i;
            }
        }

        return -1;
    }

    public Task WriteAsync(int member) => WriteAsync(_channels[member]);

    private async Task WriteAsync(GrpcChannel channel) =>
        await new StateMachine.StateMachineClient(channel).ApplyAsync(_write, _token);

    // Writes one value with the client that batches concurrent commands.
    private async Task WriteBatchedAsync(int member)
    {
        if (await _remote[member].RequestAsync(_propose) is not CommandReply)
        {
            throw new RpcException(new Status(StatusCode.Unknown, "a command was not committed"));
        }
    }

    private async Task ReadAsync(GrpcChannel channel) => ReadRace.RequireValue(
        (await new StateMachine.StateMachineClient(channel).QueryAsync(_read, _token)).Result.Length);

    // Runs a write ("load") or read workload inside the member's process.
    private async Task<Load> LoadInProcessAsync(string verb, int member, int clients, TimeSpan duration) => Load.Parse(
        await _members[member]!.RequestAsync(
            string.Create(CultureInfo.InvariantCulture, $"{verb} {clients} {duration.TotalSeconds}{_size}")));

    private (string, Func<int, int, TimeSpan, Task<Load>>)[] EmptyPort(string mode, Func<GrpcChannel, Task> call) =>
        MeasuresEmptyPort ? [(mode, (member, clients, duration) => LoadEmptyAsync(member, clients, duration, call))] : [];

    private async Task<Load> LoadEmptyAsync(int member, int clients, TimeSpan duration, Func<GrpcChannel, Task> call)
    {
        using GrpcChannel channel = Channels.To(new Uri(await _members[member]!.RequestAsync("empty")).Port);
        return await Load.MeasureAsync(clients, duration, () => call(channel));
    }

    public ChildProcess? ProcessOf(int member) => _members[member];

    private string DirectoryOf(int member) => Path.Combine(_directory, $"{Name} {member}");

    private void Start(int member)
    {
        string peers = string.Join(',', _raftPorts.Select((port, i) => $"s{i}=127.0.0.1:{port}"));
        string[] arguments =
        [
            _program,
            UsesDotNext ? "dotnext-member" : "member",
            $"s{member}",
            peers,
            $"127.0.0.1:{_clientPorts[member]}",
            DirectoryOf(member),
            .. _certificates is null ? Array.Empty<string>() : [_certificates],
        ];
        _members[member] = new("dotnet", arguments);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (RemoteServer remote in _remote)
        {
            await remote.DisposeAsync();
        }

        foreach (IDisposable? part in _channels.Concat(_remoteChannels).Concat<IDisposable?>(_members))
        {
            part?.Dispose();
        }
    }
}
