using System.Diagnostics;

namespace RaftSim.Simulation;

/// <summary>The innermost method of the user's code on a stack.</summary>
/// <param name="Method">Its type and name.</param>
/// <param name="Called">The method of a library that it has called; <see langword="null"/> if there is none.</param>
internal sealed record CallSite(string Method, string? Called)
{
    private static readonly string[] _libraries =
        ["System", "Microsoft", "Polly", "RaftSim.Core", "RaftSim.Runtime", "RaftSim.Simulation", "RaftSim.FaultTesting"];

    // The types that only start an async method, or deliver an event or an exception.
    private static readonly string[] _plumbing =
        ["System.Runtime.", "System.Diagnostics.", "System.AppContext", "RaftSim.Simulation."];

    /// <summary>Searches the stack of this thread, up to the simulator's loop.</summary>
    public static CallSite? Find()
    {
        string? called = null;
        foreach (StackFrame frame in new StackTrace().GetFrames())
        {
            if (DiagnosticMethodInfo.Create(frame) is not { DeclaringTypeName: { } type } method)
            {
                continue;
            }

            if (string.Equals(type, typeof(Watchdog).FullName, StringComparison.Ordinal))
            {
                break;
            }

            string name = NameOf(type, method.Name);
            if (!IsLibrary(method.DeclaringAssemblyName?.Split(',')[0] ?? ""))
            {
                return new(name, called);
            }

            called = _plumbing.Any(prefix => type.StartsWith(prefix, StringComparison.Ordinal)) ? called : name;
        }

        return null;
    }

    public override string ToString() => Called is null ? $"in {Method}" : $"where {Method} calls {Called}";

    private static bool IsLibrary(string assembly) => !assembly.EndsWith(".Tests", StringComparison.Ordinal)
        && _libraries.Any(library => $"{assembly}.".StartsWith($"{library}.", StringComparison.Ordinal));

    // The compiler keeps the name of an async method, or of the method around a lambda, between angle brackets.
    private static string NameOf(string type, string method)
    {
        string[] nested = type[(type.LastIndexOf('.') + 1)..].Split('+');
        string owner = nested.LastOrDefault(static part => !part.StartsWith('<'), nested[0]).Split('`')[0];
        string? generated = nested.Append(method).Select(static part => part.StartsWith('<') ? part.TrimStart('<') : "")
            .Select(static part => part.Split('>')[0]).FirstOrDefault(static part => part.Length > 0);
        return $"{owner}.{generated ?? method.TrimStart('.')}";
    }
}
