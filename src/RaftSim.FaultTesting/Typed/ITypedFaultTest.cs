using RaftSim.Server;

namespace RaftSim.Testing;

/// <summary>
/// A <see cref="FaultTest{TMachine}"/> from which the compiler can infer the five types of a typed state machine, for
/// <see cref="TypedFaultTestExtensions"/>. Programs need not name it.
/// </summary>
/// <typeparam name="TMachine">The state machine.</typeparam>
/// <typeparam name="TBase">Its base class.</typeparam>
public interface ITypedFaultTest<TMachine, out TBase>
    where TMachine : class, IStateMachine
{
    internal FaultTest<TMachine> Test { get; }

    internal TBase CreateStateMachine();
}
