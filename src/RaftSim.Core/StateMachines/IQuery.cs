using System.Buffers;

namespace RaftSim.Server;

/// <summary>The base of <see cref="IQuery{TState, TResult}"/>. Programs need not name it.</summary>
public interface IQuery
{
    internal object? Execute(object? state);

    internal void WriteResult(object? result, RaftSerializer serializer, IBufferWriter<byte> bytes);

    internal object? ReadResult(ReadOnlyMemory<byte> bytes, RaftSerializer serializer);
}

/// <summary>
/// A query that declares its result, for a <see cref="TypedStateMachine{TState, TCommand, TCommandResult, TQuery}"/>. A typed
/// client returns that type, without a cast.
/// </summary>
/// <typeparam name="TState">The state.</typeparam>
/// <typeparam name="TResult">The result. A JSON context needs a <c>JsonSerializable</c> attribute for it.</typeparam>
public interface IQuery<TState, TResult> : IQuery
{
    /// <summary>Returns the result. It must not change the state.</summary>
    TResult Execute(TState state);

    object? IQuery.Execute(object? state) => Execute((TState)state!);

    void IQuery.WriteResult(object? result, RaftSerializer serializer, IBufferWriter<byte> bytes)
    {
        serializer.RequireWhole(typeof(TResult));
        serializer.WriteKeepingNulls((TResult)result!, bytes);
    }

    object? IQuery.ReadResult(ReadOnlyMemory<byte> bytes, RaftSerializer serializer) => serializer.ReadResult<TResult>(bytes);
}
