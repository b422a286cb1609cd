using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;

namespace RaftSim.Runtime;

/// <summary>Adds work that runs only while the server of <c>AddRaftServer</c> leads.</summary>
public static class LeaderJobExtensions
{
    /// <summary>Adds a job. Each run creates it in a new DI scope, unless the application has registered it otherwise.</summary>
    /// <typeparam name="TJob">The job.</typeparam>
    /// <param name="services">The application's services.</param>
    public static IServiceCollection AddLeaderJob<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TJob>(this IServiceCollection services)
        where TJob : class, ILeaderJob
    {
        ArgumentNullException.ThrowIfNull(services);

        // A duplicate registration would run the job twice concurrently.
        JobRegistration registration = new(typeof(TJob));
        if (services.Any(service => !service.IsKeyedService && registration.Equals(service.ImplementationInstance)))
        {
            return services;
        }

        services.AddSingleton(registration).TryAddScoped<TJob>();
        return Add(services, InNewScope);

        static Func<Tenure, CancellationToken, Task> InNewScope(IServiceProvider provider) => async (session, token) =>
        {
            AsyncServiceScope scope = provider.CreateAsyncScope();
            await using var disposal = scope.ConfigureAwait(false);
            await scope.ServiceProvider.GetRequiredService<TJob>().RunAsync(session, token).ConfigureAwait(false);
        };
    }

    /// <summary>Adds a job, which is called like <see cref="ILeaderJob.RunAsync"/>.</summary>
    /// <param name="services">The application's services.</param>
    /// <param name="job">The job.</param>
    public static IServiceCollection AddLeaderJob(this IServiceCollection services, Func<Tenure, CancellationToken, Task> job)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(job);
        return Add(services, _ => job);
    }

    internal static IServiceCollection Add(
        IServiceCollection services, Func<IServiceProvider, Func<Tenure, CancellationToken, Task>> job) =>
        services.AddSingleton<IHostedService>(provider => new LeaderJobService(provider, job(provider)));

    private sealed record JobRegistration(Type Job);
}
