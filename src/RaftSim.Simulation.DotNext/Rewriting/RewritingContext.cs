using System.Reflection;
using System.Runtime.Loader;

namespace RaftSim.Simulation.DotNext;

/// <summary>
/// Loads a second, rewritten copy of DotNext and its adapter into memory. The files stay as they are, and so does the copy that
/// real servers in the same process use. All other assemblies are shared.
/// </summary>
internal sealed class RewritingContext : AssemblyLoadContext
{
    // It queues its continuations to the pool's global queue, which a simulated process does not intercept.
    private const string Channels = "System.Threading.Channels";

    private readonly Assembly _root;
    private readonly Dictionary<string, Assembly> _copies = new(StringComparer.Ordinal);
    private readonly Lock _gate = new();

    private RewritingContext(Assembly root)
        : base("simulated DotNext") => _root = root;

    /// <summary>Returns the copy of a type, whose assembly is rewritten together with DotNext.</summary>
    public static Type LoadCopyOf(Type type) =>
        new RewritingContext(type.Assembly).LoadFromAssemblyName(type.Assembly.GetName()).GetType(type.FullName!, true)!;

    protected override Assembly Load(AssemblyName assemblyName)
    {
        Assembly original = GetLoadContext(_root)!.LoadFromAssemblyName(assemblyName);
        string name = assemblyName.Name!;
        if (original != _root && name is not Channels && name.Split('.')[0] is not "DotNext")
        {
            return original;
        }

        if (original.Location.Length == 0)
        {
            throw new NotSupportedException(
                $"the simulator needs the file {name}.dll to run DotNext: do not publish the test as a single file");
        }

        lock (_gate)
        {
            if (!_copies.TryGetValue(name, out Assembly? copy))
            {
                using MemoryStream image = CallRewriter.Rewrite(original.Location);
                copy = LoadFromStream(image);
                _copies.Add(name, copy);
            }

            return copy;
        }
    }
}
