using Medallion.Threading;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace RaftSim.Client;

/// <summary>Integrates the client with dependency injection and configuration.</summary>
public static partial class ClusterClientExtensions
{
    /// <summary>
    /// Registers a <see cref="ClusterClient"/> that uses the application's logger, and an <see cref="IDistributedLockProvider"/>
    /// backed by it. Both use the application's <see cref="ClusterClientOptions"/> and <see cref="LockOptions"/>:
    /// <paramref name="configure"/> runs after each <c>Configure</c>, and before each <c>PostConfigure</c>.
    /// </summary>
    public static IServiceCollection AddClusterClient(
        this IServiceCollection services, Action<ClusterClientOptions>? configure = null)
    {
        return Register(services, provider =>
        {
            // Not IOptions, which would share the callback's settings with another client of the application.
            OptionsFactory<ClusterClientOptions> factory = new(
                [
                    new ConfigureOptions<ClusterClientOptions>(options => options.Log = LogOf(provider)),
                    .. provider.GetServices<IConfigureOptions<ClusterClientOptions>>(),
                    new ConfigureOptions<ClusterClientOptions>(configure),
                ],
                provider.GetServices<IPostConfigureOptions<ClusterClientOptions>>(),
                provider.GetServices<IValidateOptions<ClusterClientOptions>>());
            return new(factory.Create(Options.DefaultName));
        });
    }

    /// <summary>
    /// Like <see cref="AddClusterClient"/>, but for an existing client, such as the one passed to <see cref="AddVariable"/>. Once
    /// resolved, it is owned by the service provider, and uses the application's logger unless it already has a log callback.
    /// </summary>
    public static IServiceCollection AddSharedClusterClient(this IServiceCollection services, ClusterClient client)
    {
        ArgumentNullException.ThrowIfNull(client);
        return Register(services, provider =>
        {
            client.Servers.Options.Log ??= LogOf(provider);
            return client;
        });
    }

    /// <summary>
    /// Adds the items of a variable as a configuration source that reloads on change. In a key, <c>:</c> or <c>__</c> separates
    /// sections. During an outage, the last values are kept.
    /// </summary>
    /// <param name="builder">The configuration builder.</param>
    /// <param name="client">The client. The caller keeps ownership.</param>
    /// <param name="path">The path of the variable.</param>
    /// <param name="optional">Whether the program may start while the variable is missing or the cluster is unavailable.</param>
    public static IConfigurationBuilder AddVariable(
        this IConfigurationBuilder builder, ClusterClient client, string path, bool optional = false)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(client);
        return builder.Add(new VariableSource(client.Variables, VarData.NormalizePath(path), optional));
    }

    private static IServiceCollection Register(IServiceCollection services, Func<IServiceProvider, ClusterClient> create)
    {
        services.AddSingleton(create);
        services.TryAddSingleton<IDistributedLockProvider>(static provider => new VariableLockProvider(
            provider.GetRequiredService<ClusterClient>(), provider.GetService<IOptions<LockOptions>>()?.Value));
        return services;
    }

    private static Action<string>? LogOf(IServiceProvider provider) =>
        provider.GetService<ILogger<ClusterClient>>() is { } logger ? line => LogProblem(logger, line) : null;

    [LoggerMessage(1, LogLevel.Warning, "{Problem}")]
    private static partial void LogProblem(ILogger logger, string problem);

    private sealed class VariableSource(VarClient client, string path, bool isOptional) : IConfigurationSource
    {
        public IConfigurationProvider Build(IConfigurationBuilder builder) => new VariableConfiguration(client, path, isOptional);
    }
}
