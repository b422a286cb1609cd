using System.ComponentModel;
using System.Globalization;

namespace RaftSim.Runtime;

/// <summary>Converts the name of a consensus engine. The built-in one is <see langword="null"/>.</summary>
internal sealed class EngineConverter : TypeConverter
{
    public override object? ConvertFrom(ITypeDescriptorContext? context, CultureInfo? culture, object value) =>
        ((string)value).Trim().ToUpperInvariant() switch
        {
            "BUILTIN" => null,
            "DOTNEXT" => CreateDotNext(),
            _ => throw new FormatException("must be builtin or dotnext"),
        };

    // That package depends on this one.
    private static object? CreateDotNext()
    {
        Type engine = Type.GetType("RaftSim.DotNext.DotNextEngine, RaftSim.DotNext")
            ?? throw new FormatException("needs its package: run 'dotnet add package RaftSim.DotNext', and build again");
        return Activator.CreateInstance(engine);
    }
}
