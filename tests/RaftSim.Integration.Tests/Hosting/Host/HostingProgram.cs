using System.Runtime.Loader;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using RaftSim.Integration.Tests.Examples;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>
/// The entry point of this assembly. Hosts a server as shown in the documentation, for tests of how its process ends.
/// </summary>
internal static class HostingProgram
{
    /// <summary>The argument that deletes the server's directory while it runs.</summary>
    public const string LoseDirectory = "lose-folder";

    /// <summary>The argument that asks the program to stop, as SIGTERM does, while its server starts.</summary>
    public const string StopEarly = "stop-early";

    /// <summary>The argument that declines RaftSim's handler for uncaught exceptions.</summary>
    public const string Decline = "decline";

    /// <summary>The argument that takes the settings from a configuration section.</summary>
    public const string Section = "section";

    /// <summary>The argument that fills the heap on a thread that waits for sockets.</summary>
    public const string FillHeap = "fill-heap";

    /// <summary>The exit code of the program's own handler.</summary>
    public const int OwnExitCode = 7;

    /// <summary>The argument that runs the program in another file, with the arguments after it.</summary>
    public const string OtherProgram = "run";

    /// <summary>
    /// Runs until the server fails. The first argument is the server's name, and the second one is its directory.
    /// </summary>
    public static async Task Main(string[] args)
    {
        if (args is [OtherProgram, string file, ..])
        {
            AssemblyLoadContext.Default.LoadFromAssemblyPath(file).EntryPoint!.Invoke(null, [args[2..]]);
            return;
        }

        if (args is [StarvationReportTests.Argument])
        {
            await StarvationReportTests.RunClustersAsync();
            return;
        }

        if (args is [SqliteProcess.Argument, ..])
        {
            await SqliteProcess.RunAsync(args[1..]);
            return;
        }

        if (args is [Transport.StarvedPoolTests.Argument, string scenario])
        {
            Transport.StarvedPoolTests.Run(scenario);
            return;
        }

        if (args is [FailedServiceTests.Argument, string behavior])
        {
            await FailedServiceTests.RunAsync(behavior);
            return;
        }

        if (args is [Client.BlockedPoolTests.Argument])
        {
            await Client.BlockedPoolTests.BlockAsync();
            return;
        }

        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Services.AddSingleton<IStateMachine>(new SumMachine());
        AddServer(builder, args);
        using IHost host = builder.Build();
        if (args.Contains(LoseDirectory, StringComparer.Ordinal))
        {
            host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStarted.Register(() =>
            {
                Directory.Delete(args[1], recursive: true);
                _ = FillSegmentAsync(host.Services.GetRequiredService<IOperator>());
            });
        }

        if (args.Contains(StopEarly, StringComparer.Ordinal))
        {
            host.Services.GetRequiredService<IOptions<RaftServerOptions>>().Value.Transport = received =>
            {
                host.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
                return new LoopbackHub().Connect(new("s1:1"), received);
            };
        }

        await (args.Contains(FillHeap, StringComparer.Ordinal) ? FillHeapAsync() : host.RunAsync());
    }

    // The objects stay reachable, so that not even the smallest allocation succeeds afterwards.
    private static async Task FillHeapAsync()
    {
        object? chain = null;
        using EventLoop loop = new("fill", () =>
        {
            while (true)
            {
                chain = Tuple.Create(chain);
            }
        });
        await Task.Delay(Timeout.InfiniteTimeSpan);
    }

    private static void AddServer(HostApplicationBuilder builder, string[] args)
    {
        bool declines = args.Contains(Decline, StringComparer.Ordinal);
        IConfiguration section = builder.Configuration.GetSection("Raft");
        switch (declines, args.Contains(Section, StringComparer.Ordinal))
        {
            case (false, false):
                builder.Services.AddRaftServer(Configure);
                break;
            case (false, true):
                builder.Services.AddRaftServer(section, Configure);
                break;
            case (true, false):
                builder.Services.AddRaftServer(Configure, exitOnUncaughtFailure: false);
                break;
            case (true, true):
                builder.Services.AddRaftServer(section, Configure, exitOnUncaughtFailure: false);
                break;
        }

        // Handlers run in the order in which they were added, so RaftSim's would end the process before this one.
        AppDomain.CurrentDomain.UnhandledException += (_, _) => Environment.Exit(OwnExitCode);

        void Configure(RaftServerOptions options)
        {
            options.Name = args[0];
            options.DataFolder = args[1];
            options.SegmentBytes = 4_096;
            options.Address = args.Contains(StopEarly, StringComparer.Ordinal) ? new("s1:1") : options.Address;
        }
    }

    // Fills the segment, so that the server has to create a new file, which fails.
    private static async Task FillSegmentAsync(IOperator server)
    {
        while (await server.RequestAsync(new ProposeRequest(new byte[2_000])) is not ErrorReply) { }
    }
}
