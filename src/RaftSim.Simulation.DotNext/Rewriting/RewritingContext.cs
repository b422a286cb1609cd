using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.Loader;

namespace RaftSim.Simulation.DotNext;

/// <summary>
/// Loads a second, rewritten copy of an assembly and of DotNext into memory. The files stay as they are, and so does the copy
/// that real servers in the same process use. All other assemblies are shared.
/// </summary>
/// <param name="root">The assembly that uses DotNext.</param>
internal sealed class RewritingContext(Assembly root) : AssemblyLoadContext("simulated DotNext")
{
    // It queues its continuations to the pool's global queue, which a simulated process does not intercept.
    private const string Channels = "System.Threading.Channels";

    private readonly ConcurrentDictionary<Assembly, Lazy<Assembly>> _copies = new();

    /// <summary>Returns the copy of a type of the root assembly.</summary>
    public Type CopyOf(Type type) => Load(root.GetName()).GetType(type.FullName!, throwOnError: true)!;

    /// <summary>Rewrites the root's references on other threads, while this one compiles the rest of its first world.</summary>
    public void Prefetch()
    {
        foreach (AssemblyName reference in root.GetReferencedAssemblies().Where(IsRewritten))
        {
            // A failure is thrown again when the world loads the assembly.
            _ = Task.Run(() => Load(reference), CancellationToken.None);
        }
    }

    protected override Assembly Load(AssemblyName assemblyName)
    {
        Assembly original = GetLoadContext(root)!.LoadFromAssemblyName(assemblyName);
        return original == root || IsRewritten(assemblyName)
            ? _copies.GetOrAdd(original, one => new(() => LoadCopy(one))).Value
            : original;
    }

    private static bool IsRewritten(AssemblyName name) => name.Name is Channels || name.Name!.Split('.')[0] is "DotNext";

    private Assembly LoadCopy(Assembly original)
    {
        if (original.Location.Length == 0)
        {
            throw new NotSupportedException(
                $"the simulator needs the file {original.GetName().Name}.dll to run DotNext: do not publish a single file");
        }

        using MemoryStream image = CallRewriter.Rewrite(original.Location);
        return LoadFromStream(image);
    }
}
