using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>
/// A client of a world's typed state machine, which <see cref="TypedSimExtensions.For{TMachine}"/> creates.
/// <see cref="TypedSimExtensions"/> has its commands and queries.
/// </summary>
/// <typeparam name="TMachine">The state machine.</typeparam>
public interface ISimClient<out TMachine>
{
    internal World World { get; }

    internal TMachine Prototype { get; }
}

/// <summary>
/// A <see cref="ServiceTest{TMachine}"/> from which the compiler can infer the types of a typed state machine, for
/// <see cref="TypedSimExtensions"/>. Programs need not name it.
/// </summary>
/// <typeparam name="TMachine">The state machine.</typeparam>
/// <typeparam name="TBase">Its base class.</typeparam>
public interface ITypedServiceTest<TMachine, out TBase>
    where TMachine : class, IStateMachine
{
    internal ServiceTest<TMachine> Test { get; }

    internal TBase CreateStateMachine();
}

internal sealed record SimClient<TMachine>(World World, TMachine Prototype) : ISimClient<TMachine>;
