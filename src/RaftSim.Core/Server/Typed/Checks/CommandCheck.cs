using System.Text.Json.Serialization;

namespace RaftSim.Server;

/// <summary>Checks in strict mode that a command reads back as it was given, before a client sends it.</summary>
internal sealed class CommandCheck(RaftSerializer serializer, JsonSerializerContext context)
{
    private readonly SubclassCheck _subclasses = new(serializer, context);

    /// <summary>Returns the bytes of the default mode, or throws if they would be read as another command.</summary>
    /// <typeparam name="T">The declared type of the command.</typeparam>
    /// <exception cref="ArgumentException">Names the path and a remedy, but no values, which may be secrets.</exception>
    public byte[] ToBytes<T>(T command)
    {
        if (serializer.ShapeOf(typeof(T)) is not { IsReadAsJsonElement: false } shape)
        {
            return serializer.ToBytes(command);
        }

        string problem;
        try
        {
            byte[] bytes = _subclasses.ToBytes(command, shape);
            if (FindDifference<T>(bytes, shape) is not { } difference)
            {
                return bytes;
            }

            problem = $"{difference}: give the member a setter or a [JsonConstructor] parameter that keeps the sent value";
        }
        catch (SubclassCheck.UndeclaredTypeException e)
        {
            problem = $"{e.Path?.TrimStart('$')}{e.Message}: add [JsonDerivedType] with a discriminator for it";
        }

        throw new ArgumentException(
            $"the state machine is strict, and would get another command: {TypeFacts.NameOf(typeof(T))}{problem}",
            nameof(command));
    }

    // The bytes stand for the command, whose sequences must not be enumerated again.
    private string? FindDifference<T>(byte[] bytes, TypeShape shape)
    {
        try
        {
            byte[] copy = serializer.ToBytes(serializer.ReadRequest<T>(bytes));
            return copy.AsSpan().SequenceEqual(bytes) ? null : JsonComparison.OfCommands.Compare(bytes, copy, shape);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The leader refuses a command that it cannot read, with its own error.
            return null;
        }
    }
}
