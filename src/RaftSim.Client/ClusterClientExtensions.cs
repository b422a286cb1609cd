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
        services.AddSingleton(provider =>
        {
            ILogger? logger = provider.GetService<ILogger<ClusterClient>>();
            ClusterClientOptions options = new() { Log = logger is null ? null : line => LogProblem(logger, line) };
            configure?.Invoke(options);
            return new ClusterClient(options);
        });
        services.TryAddSingleton<IDistributedLockProvider>(
            static provider => new VariableLockProvider(provider.GetRequiredService<ClusterClient>()));
        return services;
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

    [LoggerMessage(1, LogLevel.Warning, "{Problem}")]
    private static partial void LogProblem(ILogger logger, string problem);

    private sealed class VariableSource(VarClient client, string path, bool isOptional) : IConfigurationSource
    {
        public IConfigurationProvider Build(IConfigurationBuilder builder) => new VariableConfiguration(client, path, isOptional);
    }
}
