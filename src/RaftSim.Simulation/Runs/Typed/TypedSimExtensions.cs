using System.Diagnostics.Contracts;
using System.Runtime.CompilerServices;
using RaftSim.Server;
using RaftSim.Simulation.Services;

namespace RaftSim.Simulation;

#pragma warning disable RS0026 // The overloads have different receivers.

/// <summary>
/// Stories and service tests with your own types instead of bytes. A request advances virtual time until it has its reply, and
/// fails like those of <see cref="SimOperatorExtensions"/>.
/// </summary>
public static class TypedSimExtensions
{
    /// <summary>Returns a client for the world's state machine.</summary>
    /// <typeparam name="TMachine">Its class, or that of its upgraded version.</typeparam>
    public static ISimClient<TMachine> For<TMachine>(this SimWorld world)
        where TMachine : SimpleStateMachine
    {
        ArgumentNullException.ThrowIfNull(world);
        TMachine machine = world.Parts.Validator as TMachine ?? world.Options.StateMachine() as TMachine
            ?? throw new InvalidOperationException(
                $"the world does not run {typeof(TMachine).Name}: set StateMachine in its SimOptions");
        return new SimClient<TMachine>(world.Parts, machine);
    }

    extension<TState, TCommand, TCommandResult, TQuery, TQueryResult>(
        ISimClient<TypedStateMachine<TState, TCommand, TCommandResult, TQuery, TQueryResult>> client)
    {
        /// <summary>Replicates and applies a command, and returns its result.</summary>
        /// <param name="command">The command.</param>
        /// <param name="via">The server to ask. Default: the leader.</param>
        /// <exception cref="InvalidOperationException">The command has failed, or its outcome is unknown.</exception>
        public TCommandResult Apply(TCommand command, int? via = null)
        {
            RaftSerializer serializer = client.Prototype.TypedSerializer;
            ProposeRequest request = new(serializer.RequestToBytes(command));
            return serializer.ReadResult<TCommandResult>(Send<CommandReply>(client.World, request, via).Result);
        }

        /// <summary>Runs a linearizable query.</summary>
        /// <param name="query">The query.</param>
        /// <param name="via">The server to ask. Default: the leader.</param>
        /// <exception cref="InvalidOperationException">The query has failed.</exception>
        public TQueryResult Query(TQuery query, int? via = null) =>
            SendQuery<TQuery, TQueryResult>(client.World, client.Prototype.TypedSerializer, query, via);

        /// <summary>Returns the state of a running server, which may lag. No time passes. Do not change it.</summary>
        /// <exception cref="InvalidOperationException">The server is down.</exception>
        public TState GetState(int server) => client.Prototype.StateOf(client.World.StateMachine(server));
    }

    extension<TState, TCommand, TCommandResult, TQuery>(
        ISimClient<TypedStateMachine<TState, TCommand, TCommandResult, TQuery>> client)
    {
        /// <summary>Runs a linearizable query that declares its result.</summary>
        /// <typeparam name="TResult">The result.</typeparam>
        /// <param name="query">The query.</param>
        /// <param name="via">The server to ask. Default: the leader.</param>
        /// <exception cref="InvalidOperationException">The query has failed.</exception>
        [OverloadResolutionPriority(1)]
        public TResult Query<TResult>(IQuery<TState, TResult> query, int? via = null) =>
            SendQuery<TQuery, TResult>(client.World, client.Prototype.TypedSerializer, (TQuery)query, via);
    }

    extension<TMachine, TState, TCommand, TCommandResult, TQuery, TQueryResult>(
        ITypedServiceTest<TMachine, TypedStateMachine<TState, TCommand, TCommandResult, TQuery, TQueryResult>> test)
        where TMachine : class, IStateMachine
    {
        /// <summary>Returns a copy with a condition that the state of every server must meet after every command.</summary>
        /// <param name="name">The name reported for a violation.</param>
        /// <param name="holds">The condition. It must not change the state.</param>
        [Pure]
        public ServiceTest<TMachine> Always(string name, Func<TState, bool> holds)
        {
            ArgumentException.ThrowIfNullOrEmpty(name);
            ArgumentNullException.ThrowIfNull(holds);
            StateCondition condition = test.CreateStateMachine().ConditionOf(name, holds);
            return test.Test.With(() => new StateInvariant<IStateMachine>(name, (machine, _) => condition.Holds(machine))
            {
                DescribeState = condition.DescribeState,
            });
        }

        /// <summary>
        /// Returns a copy with a condition that the state of every server must come to meet, once the cluster has recovered from
        /// the faults. The services keep running until then.
        /// </summary>
        /// <param name="name">The name reported for a violation.</param>
        /// <param name="holds">The condition. It must not change the state.</param>
        /// <param name="limit">How long that may take, in virtual time. Default: 60 s.</param>
        [Pure]
        public ServiceTest<TMachine> Eventually(string name, Func<TState, bool> holds, Duration? limit = null)
        {
            ArgumentException.ThrowIfNullOrEmpty(name);
            ArgumentNullException.ThrowIfNull(holds);
            return test.Test.With(new EventualCondition(test.CreateStateMachine().ConditionOf(name, holds), limit));
        }
    }

    private static TResult SendQuery<TQuery, TResult>(World world, RaftSerializer serializer, TQuery query, int? via)
    {
        QueryRequest request = new(serializer.RequestToBytes(query));
        return serializer.ReadResultOf<TQuery, TResult>(query, Send<QueryReply>(world, request, via).Result);
    }

    private static TReply Send<TReply>(World world, ServerRequest request, int? via)
        where TReply : ServerReply => new SimOperatorClient(world, via).Send<TReply>(request);
}
