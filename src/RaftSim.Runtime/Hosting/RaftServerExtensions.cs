using System.Diagnostics.Metrics;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>Adds a RaftSim server to an application.</summary>
public static class RaftServerExtensions
{
    /// <summary>
    /// Adds one server, which starts and stops with the host. A <see cref="RaftClient"/> uses its state machine, and an
    /// <see cref="IOperator"/> accepts every request, such as those of <see cref="OperatorExtensions"/>. The
    /// <see cref="ServerHost"/> has its status and events. The server uses the application's <see cref="IStateMachine"/>,
    /// <see cref="TimeProvider"/>, logging and metrics if they are registered. Invalid settings fail the start with an
    /// <see cref="OptionsValidationException"/> that names the value and the rule. An application that catches neither this
    /// nor <see cref="ServerFailedException"/> ends with exit code 1 and one line on stderr. The same happens
    /// when its server fails later. The exit code is also 1 if a failed <see cref="BackgroundService"/> stops the host.
    /// <example>
    /// One server of three, alongside custom endpoints:
    /// <code>
    /// var builder = WebApplication.CreateBuilder(args);
    /// builder.Services.AddRaftServer(options =>
    /// {
    ///     options.Name = "s1";
    ///     options.DataFolder = ".data/s1";
    ///     options.Peers.Add(new ListedPeer("s1", new ServerAddress("10.0.0.1:4647")));
    ///     options.Peers.Add(new ListedPeer("s2", new ServerAddress("10.0.0.2:4647")));
    ///     options.Peers.Add(new ListedPeer("s3", new ServerAddress("10.0.0.3:4647")));
    ///     options.Tls.CaFile = "ca.pem";
    ///     options.Tls.CertFile = "s1.pem";
    ///     options.Tls.KeyFile = "s1-key.pem";
    /// });
    /// var app = builder.Build();
    /// app.MapGet("/", () => "my own page");
    /// app.Run();
    /// </code>
    /// </example>
    /// </summary>
    /// <remarks>
    /// <para>
    /// The server does not look for a transport, an engine or nested options such as <see cref="TlsOptions"/> among the services.
    /// If one is registered there, it logs a warning. It does not start if the registration has certificates that its Raft port
    /// lacks. Set these in <see cref="RaftServerOptions"/> instead.
    /// </para>
    /// <para>
    /// With a fake <see cref="TimeProvider"/> whose time stands still, no leader is elected and no request times out, so the
    /// server logs a warning. Keep advancing the fake time, also while a test waits for a health report. If you only need a fixed
    /// date, derive from <see cref="TimeProvider"/>, and override nothing but <see cref="TimeProvider.GetUtcNow"/>.
    /// </para>
    /// <para>
    /// A slow logger must not delay Raft, so the server writes to it through a queue of 10,000 entries. When the queue overflows,
    /// a warning reports how many entries were dropped.
    /// </para>
    /// </remarks>
    public static IServiceCollection AddRaftServer(this IServiceCollection services, Action<RaftServerOptions> configure) =>
        services.AddRaftServer(configure, exitOnUncaughtFailure: true);

    /// <summary>Adds one server, with the option to omit the handler for unhandled exceptions.</summary>
    /// <param name="services">The application's services.</param>
    /// <param name="configure">Sets the server's settings.</param>
    /// <param name="exitOnUncaughtFailure">
    /// Whether to add a handler to <see cref="AppDomain.UnhandledException"/>. It exits with a one-line message and code 1 if the
    /// application does not catch a server failure, or if memory runs out. The handler is process-wide, so it is installed as
    /// soon as any call requests it.
    /// </param>
    public static IServiceCollection AddRaftServer(
        this IServiceCollection services, Action<RaftServerOptions> configure, bool exitOnUncaughtFailure)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(configure);
        if (exitOnUncaughtFailure)
        {
            UnhandledFailureHandler.Install();
        }

        services.AddOptions<RaftServerOptions>().Configure(configure).ValidateOnStart();
        services.AddSingleton<IValidateOptions<RaftServerOptions>, RaftServerOptionsValidator>();
        services.AddSingleton(provider => new ServerHost(
            provider.GetRequiredService<IOptions<RaftServerOptions>>().Value,
            provider.GetService<IStateMachine>() ?? provider.GetService<IDiskStateMachine>(),
            provider.GetService<TimeProvider>(),
            provider.GetService<ILoggerFactory>(),
            provider.GetService<IMeterFactory>())
        {
            Services = provider,
            ServiceWarnings = IgnoredServices.Of(provider, provider.GetRequiredService<IOptions<RaftServerOptions>>().Value),
        });
        services.AddSingleton<IOperator>(provider => provider.GetRequiredService<ServerHost>());
        AddClients(services);
        services.AddHostedService<RaftServerService>();
        StartChecks.AddTo(services);
        return services;
    }

    /// <summary>
    /// Adds one server like the other overload, with its settings from a configuration section. The keys are the
    /// properties of <see cref="RaftServerOptions"/>. An unknown key or an invalid value also fails the start, with a
    /// line that names the key and the rule.
    /// <example>
    /// The same server of three, set up in appsettings.json:
    /// <code>
    /// {
    ///   "Raft": {
    ///     "Name": "s1",
    ///     "DataFolder": ".data/s1",
    ///     "ElectionTimeout": "2s",
    ///     "Peers": [ "s1=10.0.0.1:4647", "s2=10.0.0.2:4647", "s3=10.0.0.3:4647" ],
    ///     "Tls": { "CaFile": "ca.pem", "CertFile": "s1.pem", "KeyFile": "s1-key.pem" },
    ///     "RedundancyZone": "a",
    ///     "InitialAutopilot": { "MinQuorum": 3, "EnableRedundancyZones": true }
    ///   }
    /// }
    /// </code>
    /// <code>
    /// builder.Services.AddRaftServer(builder.Configuration.GetSection("Raft"));
    /// </code>
    /// </example>
    /// </summary>
    /// <param name="services">The application's services.</param>
    /// <param name="section">The section that holds this server's settings and nothing else.</param>
    /// <param name="configure">Changes the settings after they are bound; <see langword="null"/> for no
    /// changes.</param>
#pragma warning disable RS0027 // The longer overload has no optional parameter: a call is never ambiguous.
    public static IServiceCollection AddRaftServer(
        this IServiceCollection services, IConfiguration section, Action<RaftServerOptions>? configure = null) =>
        services.AddRaftServer(section, configure, exitOnUncaughtFailure: true);
#pragma warning restore RS0027

    /// <summary>
    /// Adds one server with its settings from a configuration section, with the option to omit the handler for unhandled
    /// exceptions.
    /// </summary>
    /// <param name="services">The application's services.</param>
    /// <param name="section">The section that holds this server's settings and nothing else.</param>
    /// <param name="configure">Changes the settings after they are bound; <see langword="null"/> for no changes.</param>
    /// <param name="exitOnUncaughtFailure">As in
    /// <see cref="AddRaftServer(IServiceCollection, Action{RaftServerOptions}, bool)"/>.</param>
    public static IServiceCollection AddRaftServer(
        this IServiceCollection services, IConfiguration section, Action<RaftServerOptions>? configure,
        bool exitOnUncaughtFailure)
    {
        ArgumentNullException.ThrowIfNull(section);
        ArgumentNullException.ThrowIfNull(services);
        services.AddSingleton(new BoundSection(section));
        services.AddOptions<RaftServerOptions>().Configure<IServiceProvider>(Bind);
        return services.AddRaftServer(options => configure?.Invoke(options), exitOnUncaughtFailure);

        void Bind(RaftServerOptions options, IServiceProvider provider)
        {
            IConfigurationRoot? root = provider.GetService<IConfiguration>() as IConfigurationRoot;
            if (ConfigurationBinding.Bind(section, options, root) is { Count: > 0 } errors)
            {
                throw new OptionsValidationException(Options.DefaultName, typeof(RaftServerOptions), errors);
            }

            options.SkipSetting = section.GetSection(nameof(options.SkipCommands)).Path;
            options.NameOfAcceptReplay = section.GetSection(nameof(options.AcceptReplay)).Path;
            options.NameInSource = key => section[key] is null ? key : section.GetSection(key).Path;
        }
    }

    /// <summary>Adds the clients of the registered <see cref="IOperator"/>.</summary>
    internal static void AddClients(IServiceCollection services)
    {
        services.TryAddSingleton(provider => new RaftClient(provider.GetRequiredService<IOperator>())
        {
            Stopping = provider.GetService<IHostApplicationLifetime>()?.ApplicationStopping ?? default,
        });
        services.TryAddSingleton(static provider =>
        {
            ClientSessionOptions session = provider.GetRequiredService<IOptions<ClientSessionOptions>>().Value;
            TimeProvider time = provider.GetService<TimeProvider>() ?? session.Time;
            return ClientSession.AutoReopening(provider.GetRequiredService<IOperator>(), session with { Time = time });
        });
    }
}
