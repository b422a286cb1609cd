using Medallion.Threading;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;

namespace RaftSim.Client;

/// <summary>Adds the client to a program's services and settings.</summary>
public static partial class ClusterClientExtensions
{
    /// <summary>
    /// Registers a <see cref="ClusterClient"/> that writes to the program's log, and an <see cref="IDistributedLockProvider"/>
    /// that uses it.
    /// </summary>
    public static IServiceCollection AddClusterClient(
        this IServiceCollection services, Action<ClusterClientOptions>? configure = null)
    {
        return Register(services, provider =>
        {
            ClusterClientOptions options = new() { Log = LogOf(provider) };
            configure?.Invoke(options);
            return new(options);
        });
    }

    /// <summary>
    /// Does the same for a client that exists already, such as the one of <see cref="AddVariable"/>. Once it has been resolved,
    /// the service provider owns it, and it writes to the program's log unless it has a log of its own.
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
    /// Adds the items of a variable as settings, which are reloaded when they change. In a key, <c>:</c> or <c>__</c> separates
    /// sections. During an outage, the last values stay.
    /// </summary>
    /// <param name="builder">The program's settings.</param>
    /// <param name="client">The client, which stays the caller's.</param>
    /// <param name="path">The variable.</param>
    /// <param name="optional">Whether the program may start while the variable is missing or the cluster is unavailable.</param>
    public static IConfigurationBuilder AddVariable(
        this IConfigurationBuilder builder, ClusterClient client, string path, bool optional = false)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(client);
        return builder.Add(new VariableSource(client.Variables, VarData.CleanPath(path), optional));
    }

    private static IServiceCollection Register(IServiceCollection services, Func<IServiceProvider, ClusterClient> create)
    {
        services.AddSingleton(create);
        services.TryAddSingleton<IDistributedLockProvider>(
            static provider => new VariableLockProvider(provider.GetRequiredService<ClusterClient>()));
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
