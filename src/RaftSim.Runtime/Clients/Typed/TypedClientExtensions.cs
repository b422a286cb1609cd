using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using RaftSim.Server;

namespace RaftSim.Runtime;

// The interfaces are covariant, so the compiler infers the five types from the state machine's base class.
#pragma warning disable RS0026 // The overloads have different receivers, or a required key.

/// <summary>Creates typed clients and sessions, and sends their requests.</summary>
public static class TypedClientExtensions
{
    /// <summary>
    /// Adds a typed state machine for the server of <c>AddRaftServer</c>, with an <see cref="IRaftClient{TMachine}"/> and an
    /// <see cref="IClientSession{TMachine}"/>. To create the state machine yourself, register it as a singleton first.
    /// It also adds the system's <see cref="TimeProvider"/>, unless the application has one.
    /// </summary>
    /// <typeparam name="TMachine">A class that derives from <c>TypedStateMachine</c>.</typeparam>
    /// <param name="services">The application's services.</param>
    public static IServiceCollection AddRaftStateMachine<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TMachine>(
        this IServiceCollection services)
        where TMachine : SimpleStateMachine
    {
        ArgumentNullException.ThrowIfNull(services);
        services.TryAddSingleton(TimeProvider.System);
        services.TryAddSingleton<TMachine>();
        services.AddSingleton<IStateMachine>(static provider => provider.GetRequiredService<TMachine>());
        services.TryAddSingleton(static provider => OfServer<RaftClient>(provider).For(ServedMachine<TMachine>(provider)));
        services.TryAddSingleton<IClientSession<TMachine>>(static provider =>
            new TypedSession<TMachine>(OfServer<ClientSession>(provider), SerializerOf(ServedMachine<TMachine>(provider))));
        return services;
    }

    /// <summary>Binds a client to the types of a state machine, without dependency injection.</summary>
    /// <typeparam name="TMachine">A class that derives from <c>TypedStateMachine</c>.</typeparam>
    /// <param name="client">The client.</param>
    /// <param name="machine">Any instance. Only its serializer is used.</param>
    public static IRaftClient<TMachine> For<TMachine>(this RaftClient client, TMachine machine)
        where TMachine : SimpleStateMachine
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(machine);
        return new TypedClient<TMachine>(client, SerializerOf(machine));
    }

    /// <inheritdoc cref="RaftClient.OpenSessionAsync"/>
    public static async Task<IClientSession<TMachine>> OpenSessionAsync<TMachine>(
        this IRaftClient<TMachine> client, ClientSessionOptions? options = null, CancellationToken cancellationToken = default)
    {
        ClientSession session = await client.Untyped.OpenSessionAsync(options, cancellationToken).ConfigureAwait(false);
        return new TypedSession<TMachine>(session, client.Serializer);
    }

    extension<TState, TCommand, TCommandResult, TQuery, TQueryResult>(
        IRaftClient<TypedStateMachine<TState, TCommand, TCommandResult, TQuery, TQueryResult>> client)
    {
        /// <inheritdoc cref="RaftClient.ApplyAsync(ReadOnlyMemory{byte}, CancellationToken)"/>
        public Task<TCommandResult> ApplyAsync(TCommand command, CancellationToken cancellationToken = default) =>
            client.Untyped.ApplyAsync<TCommand, TCommandResult>(command, client.Serializer, cancellationToken);

        /// <inheritdoc cref="RaftClient.ApplyWithIndexAsync(ReadOnlyMemory{byte}, CancellationToken)"/>
        /// <remarks>System.Text.Json writes a tuple as <c>{}</c>, so let an endpoint return its items.</remarks>
        public Task<(TCommandResult Answer, LogIndex Index)> ApplyWithIndexAsync(
            TCommand command, CancellationToken cancellationToken = default) =>
            client.Untyped.ApplyWithIndexAsync<TCommand, TCommandResult>(command, client.Serializer, cancellationToken);

        /// <inheritdoc cref="RaftClient.ApplyAsync(ReadOnlyMemory{byte}, IdempotencyKey, CancellationToken)"/>
        public Task<TCommandResult> ApplyAsync(
            TCommand command, IdempotencyKey? key, CancellationToken cancellationToken = default) =>
            client.Untyped.ApplyAsync<TCommand, TCommandResult>(command, client.Serializer, key, cancellationToken);

        /// <inheritdoc cref="RaftClient.ApplyWithIndexAsync(ReadOnlyMemory{byte}, IdempotencyKey, CancellationToken)"/>
        /// <remarks>System.Text.Json writes a tuple as <c>{}</c>, so let an endpoint return its items.</remarks>
        public Task<(TCommandResult Answer, LogIndex Index)> ApplyWithIndexAsync(
            TCommand command, IdempotencyKey? key, CancellationToken cancellationToken = default) =>
            client.Untyped.ApplyWithIndexAsync<TCommand, TCommandResult>(command, client.Serializer, key, cancellationToken);

        /// <inheritdoc cref="RaftClient.QueryAsync(ReadOnlyMemory{byte}, CancellationToken)"/>
        public Task<TQueryResult> QueryAsync(TQuery query, CancellationToken cancellationToken = default) =>
            client.Untyped.QueryAsync<TQuery, TQueryResult>(query, client.Serializer, cancellationToken);

        /// <inheritdoc cref="RaftClient.QueryStaleAsync(ReadOnlyMemory{byte}, CancellationToken)"/>
        public Task<TQueryResult> QueryStaleAsync(TQuery query, CancellationToken cancellationToken = default) =>
            client.Untyped.QueryStaleAsync<TQuery, TQueryResult>(query, client.Serializer, cancellationToken);

        /// <inheritdoc cref="RaftClient.QueryWithIndexAsync(ReadOnlyMemory{byte}, bool, CancellationToken)"/>
        /// <remarks>System.Text.Json writes a tuple as <c>{}</c>, so let an endpoint return its items.</remarks>
        public Task<(TQueryResult Result, LogIndex Index)> QueryWithIndexAsync(
            TQuery query, bool stale = false, CancellationToken cancellationToken = default) =>
            client.Untyped.QueryWithIndexAsync<TQuery, TQueryResult>(query, client.Serializer, stale, cancellationToken);
    }

    extension<TState, TCommand, TCommandResult, TQuery>(
        IRaftClient<TypedStateMachine<TState, TCommand, TCommandResult, TQuery>> client)
    {
        /// <inheritdoc cref="RaftClient.QueryAsync(ReadOnlyMemory{byte}, CancellationToken)"/>
        /// <typeparam name="TResult">The result that the query declares.</typeparam>
        [OverloadResolutionPriority(1)]
        public Task<TResult> QueryAsync<TResult>(IQuery<TState, TResult> query, CancellationToken cancellationToken = default) =>
            client.Untyped.QueryAsync<TQuery, TResult>((TQuery)query, client.Serializer, cancellationToken);

        /// <inheritdoc cref="RaftClient.QueryStaleAsync(ReadOnlyMemory{byte}, CancellationToken)"/>
        /// <typeparam name="TResult">The result that the query declares.</typeparam>
        [OverloadResolutionPriority(1)]
        public Task<TResult> QueryStaleAsync<TResult>(
            IQuery<TState, TResult> query, CancellationToken cancellationToken = default) =>
            client.Untyped.QueryStaleAsync<TQuery, TResult>((TQuery)query, client.Serializer, cancellationToken);

        /// <inheritdoc cref="RaftClient.QueryWithIndexAsync(ReadOnlyMemory{byte}, bool, CancellationToken)"/>
        /// <typeparam name="TResult">The result that the query declares.</typeparam>
        [OverloadResolutionPriority(1)]
        public Task<(TResult Result, LogIndex Index)> QueryWithIndexAsync<TResult>(
            IQuery<TState, TResult> query, bool stale = false, CancellationToken cancellationToken = default) =>
            client.Untyped.QueryWithIndexAsync<TQuery, TResult>((TQuery)query, client.Serializer, stale, cancellationToken);
    }

    extension<TState, TCommand, TCommandResult, TQuery, TQueryResult>(
        IClientSession<TypedStateMachine<TState, TCommand, TCommandResult, TQuery, TQueryResult>> session)
    {
        /// <inheritdoc cref="ClientSession.ApplyAsync(ReadOnlyMemory{byte}, CancellationToken)"/>
        public Task<TCommandResult> ApplyAsync(TCommand command, CancellationToken cancellationToken = default) =>
            session.Untyped.ApplyAsync<TCommand, TCommandResult>(command, session.Serializer, cancellationToken);

        /// <inheritdoc cref="ClientSession.ApplyWithIndexAsync(ReadOnlyMemory{byte}, CancellationToken)"/>
        /// <remarks>System.Text.Json writes a tuple as <c>{}</c>, so let an endpoint return its items.</remarks>
        public Task<(TCommandResult Answer, LogIndex Index)> ApplyWithIndexAsync(
            TCommand command, CancellationToken cancellationToken = default) =>
            session.Untyped.ApplyWithIndexAsync<TCommand, TCommandResult>(command, session.Serializer, cancellationToken);
    }

    private static TService OfServer<TService>(IServiceProvider provider) =>
        provider.GetService<TService>() ?? throw new InvalidOperationException("AddRaftStateMachine needs AddRaftServer");

    private static TMachine ServedMachine<TMachine>(IServiceProvider provider)
        where TMachine : SimpleStateMachine
    {
        IStateMachine served = provider.GetRequiredService<IStateMachine>();
        return served as TMachine ?? throw new InvalidOperationException(
            $"{typeof(TMachine).Name}: a server has one state machine, and {served.GetType().Name} was registered last");
    }

    private static RaftSerializer SerializerOf(SimpleStateMachine machine) => machine.TypedSerializer
        ?? throw new ArgumentException($"{machine.GetType().Name}: must derive from TypedStateMachine", nameof(machine));
}
