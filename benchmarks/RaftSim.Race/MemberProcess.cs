using System.Globalization;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using RaftSim.Grpc;
using RaftSim.Http;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Race;

/// <summary>
/// A process with one server of RaftSim. It serves requests from standard input, and exits when that is closed.
/// </summary>
internal static class MemberProcess
{
    public static async Task RunAsync(
        string name, string peers, string listen, string directory, string? certificates, IRaftEngine? engine)
    {
        using TlsCertificates? tls = certificates is null ? null : RaceCertificate.Open(certificates);
        RaftServerOptions options = OptionsOf(name, peers, directory);
        options.Certificates = tls;
        options.Tls.Rpc = tls is not null;
        options.Engine = engine;
        await using ServerHost server = new(options, new KeyValueStore());
        await using WebApplication port = StateMachineWebHost.Create(
            server, listen, builder => builder.Services.Configure<OperatorApiOptions>(api => Secure(api, tls)));
        await using WebApplication empty = StateMachineWebHost.Create(new EmptyServer(), "127.0.0.1:0", static builder =>
            builder.Services.Configure<OperatorApiOptions>(static api => api.Access.AllowAnonymous = true));
        await server.StartAsync();
        await port.StartAsync();
        RaftClient client = new(server);
        while (await Console.In.ReadLineAsync() is { } request)
        {
            Console.WriteLine(request.Split(' ') switch
            {
                ["load", string clients, string seconds, .. var size] =>
                    await LoadAsync(clients, seconds, Writer(server, size)),
                ["read", string clients, string seconds] =>
                    await LoadAsync(clients, seconds, () => ReadRace.ReadAsync(client)),
                ["empty"] => await AddressOfAsync(empty),
                _ when server.Status.Role == RaftRole.Leader => "yes",
                _ => "no",
            });
        }
    }

    /// <summary>Returns the default settings for one of <paramref name="peers"/>: NAME=ADDRESS, separated by commas.</summary>
    public static RaftServerOptions OptionsOf(string name, string peers, string directory)
    {
        RaftServerOptions options = new() { Name = name, DataFolder = directory };
        foreach (string[] peer in peers.Split(',').Select(static peer => peer.Split('=')))
        {
            options.Peers.Add(new ListedPeer(peer[0], new ServerAddress(peer[1])));
            if (peer[0] == name)
            {
                options.Bind = IPEndPoint.Parse(peer[1]);
            }
        }

        return options;
    }

    // Starts a web server when it is first needed.
    private static async Task<string> AddressOfAsync(WebApplication web)
    {
        if (!web.Lifetime.ApplicationStarted.IsCancellationRequested)
        {
            await web.StartAsync();
        }

        return web.Urls.First();
    }

    private static void Secure(OperatorApiOptions api, TlsCertificates? certificates)
    {
        api.Access.AllowAnonymous = certificates is null;
        if (certificates is not null)
        {
            api.Certificates = certificates;
            api.Access.Enabled = true;
            api.Access.Tokens.Add(new() { Name = "race", Secret = RaceCertificate.Token, IsManagement = true });
        }
    }

    private static async Task<string> LoadAsync(string clients, string seconds, Func<Task> call)
    {
        TimeSpan duration = TimeSpan.FromSeconds(double.Parse(seconds, CultureInfo.InvariantCulture));
        return (await Load.MeasureAsync(int.Parse(clients, CultureInfo.InvariantCulture), duration, call)).ToString();
    }

    private static Func<Task> Writer(ServerHost server, string[] size)
    {
        byte[] value =
            size is [string bytes] ? WriteRace.ValueOf(int.Parse(bytes, CultureInfo.InvariantCulture)) : WriteRace.Value;
        ProposeRequest write = new(KeyValueStore.Put(WriteRace.Key, value));
        return async () =>
        {
            if (await server.RequestAsync(write) is not CommandReply)
            {
                throw new InvalidOperationException("a command was not committed");
            }
        };
    }
}
