using System.Reflection;
using RaftSim.Storage;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>Measures what an object keeps alive. Unlike the garbage collector, it gives the same result in every run.</summary>
internal static class Footprint
{
    /// <summary>Returns the bytes in all arrays of bytes that an object can reach, except through its disk.</summary>
    public static long Of(object root) => Of(root, []);

    private static long Of(object? value, List<object> seen)
    {
        if (value is null or string or Enum or Delegate or IDisk || value.GetType().IsPrimitive
            || seen.Exists(known => ReferenceEquals(known, value)))
        {
            return 0;
        }

        if (value is not ValueType)
        {
            seen.Add(value);
        }

        return value switch
        {
            byte[] bytes => bytes.Length,
            Array items => items.Cast<object?>().Sum(item => Of(item, seen)),
            _ => value.GetType().GetFields(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
                .Sum(member => Of(member.GetValue(value), seen)),
        };
    }
}
