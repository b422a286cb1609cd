using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;

namespace RaftSim.Server;

/// <summary>A thread-safe cache of the shapes of a JSON context's types.</summary>
internal sealed class TypeShapes(JsonSerializerContext context)
{
    private readonly ConditionalWeakTable<Type, TypeShape?> _shapes = [];

    /// <summary>The assembly that declares the context.</summary>
    public Assembly Assembly => context.GetType().Assembly;

    /// <summary>Returns the shape of a type, or of its underlying type; <see langword="null"/> if the context lacks it.</summary>
    public TypeShape? Find(Type? type) =>
        type is null ? null : _shapes.GetOrAdd(type, static (key, self) => self.Create(key), this);

    private TypeShape? Create(Type type)
    {
        if (context.GetTypeInfo(type) is not { } info)
        {
            return null;
        }

        if (Nullable.GetUnderlyingType(type) is { } underlying && TypeFacts.IsFramework(info.Converter.GetType()))
        {
            return Find(underlying);
        }

        return new(info, this);
    }
}
