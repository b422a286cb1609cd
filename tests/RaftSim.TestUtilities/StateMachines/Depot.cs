using System.Reflection;
using RaftSim.Server;

namespace RaftSim.TestUtilities;

/// <summary>The places where a typed state machine uses a type.</summary>
public enum TypeRole { State, Command, CommandResult, Query, QueryResult, Event }

/// <summary>What the client of a version of the <see cref="Depot"/> sends and reads.</summary>
public interface IDepot
{
    byte[] CommandFor(int count);

    byte[] QueryForTotal();

    int ReadTotal(ReadOnlyMemory<byte> result);
}

/// <summary>The versions of a service that keeps parcels, and returns their total count. It also compiles with 0.6.0.</summary>
public static class Depot
{
    /// <summary>Returns a version in which some roles have one of the <see cref="Parcels"/>, and the others the first.</summary>
    /// <param name="roles">The roles.</param>
    /// <param name="parcel">The name of their type.</param>
    /// <param name="codeVersion">The state machine's version, which its new commands require.</param>
    public static SimpleStateMachine With(TypeRole[] roles, string parcel, int codeVersion = 0)
    {
        Type changed = typeof(Parcels).GetNestedType(parcel)!;
        Type[] types = [.. Enum.GetValues<TypeRole>().Select(role => roles.Contains(role) ? changed : typeof(Parcels.First))];
        ConstructorInfo constructor = typeof(Machine<,,,,,>).MakeGenericType(types).GetConstructors()[0];
        return (SimpleStateMachine)constructor.Invoke(BindingFlags.DoNotWrapExceptions, null, [codeVersion], null);
    }

    private sealed class Machine<TItem, TCommand, TCommandResult, TQuery, TQueryResult, TEvent>(int codeVersion)
        : TypedStateMachine<List<TItem>, TCommand, TCommandResult, TQuery, TQueryResult>(Parcels.ParcelJson.Default, []), IDepot
        where TItem : IParcel<TItem>
        where TCommand : IParcel<TCommand>
        where TCommandResult : IParcel<TCommandResult>
        where TQuery : IParcel<TQuery>
        where TQueryResult : IParcel<TQueryResult>
        where TEvent : IParcel<TEvent>
    {
        public override int CodeVersion => codeVersion;

        private int Total => State.Sum(item => item.GetCount());

        public byte[] CommandFor(int count) => Serializer.ToBytes(TCommand.Create(count));

        public byte[] QueryForTotal() => Serializer.ToBytes(TQuery.Create(0));

        public int ReadTotal(ReadOnlyMemory<byte> result) => Serializer.Read<TQueryResult>(result).GetCount();

        protected override int RequiredVersion(TCommand command) => command.IsNew() ? codeVersion : 0;

        protected override TCommandResult Apply(TCommand command, in AppliedEntry entry)
        {
            State.Add(TItem.Create(command.GetCount()));
            entry.Publish(TEvent.Create(command.GetCount()), Serializer);
            return TCommandResult.Create(Total);
        }

        protected override TQueryResult Query(TQuery query) => TQueryResult.Create(Total);
    }
}
