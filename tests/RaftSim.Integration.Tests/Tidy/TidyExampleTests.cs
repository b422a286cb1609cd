using System.ComponentModel;
using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;
using System.Runtime.CompilerServices;
using RaftSim.Grpc;
using RaftSim.Http;
using RaftSim.Runtime;
using RaftSim.Variables;

namespace RaftSim.Integration.Tests.Tidy;

/// <summary>Tests that the variables need nothing but what the manual offers to every program.</summary>
[Deterministic]
public sealed class TidyExampleTests
{
    private static readonly Assembly[] _libraries =
        [typeof(Duration).Assembly, typeof(RaftClient).Assembly, typeof(ApiCall).Assembly];

    // The variables see no internals and name no hidden type. The gRPC package does both, so the rule can fail.
    [Fact]
    public void Variables_use_only_the_public_API()
    {
        Assert.Empty(Friends(typeof(VariableStore).Assembly).Concat(HiddenTypes(typeof(VariableStore).Assembly)));
        Assert.NotEmpty(Friends(typeof(RemoteServer).Assembly));
        Assert.NotEmpty(HiddenTypes(typeof(RemoteServer).Assembly));
    }

    private static IEnumerable<string> Friends(Assembly user) =>
        from library in _libraries
        from grant in library.GetCustomAttributes<InternalsVisibleToAttribute>()
        where string.Equals(grant.AssemblyName, user.GetName().Name, StringComparison.Ordinal)
        select $"{library.GetName().Name} shows its internals";

    private static string[] HiddenTypes(Assembly user)
    {
        using PEReader file = new(File.OpenRead(user.Location));
        MetadataReader metadata = file.GetMetadataReader();
        return
        [
            .. from reference in metadata.TypeReferences.Select(metadata.GetTypeReference)
               let name = $"{metadata.GetString(reference.Namespace)}.{metadata.GetString(reference.Name)}"
               from library in _libraries
               where library.GetType(name)?.GetCustomAttribute<EditorBrowsableAttribute>()?.State is EditorBrowsableState.Never
               select name,
        ];
    }
}
