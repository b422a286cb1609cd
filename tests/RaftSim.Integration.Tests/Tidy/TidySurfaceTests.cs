using System.ComponentModel;
using System.Reflection;
using System.Runtime.CompilerServices;
using RaftSim.Grpc;
using RaftSim.Http;
using RaftSim.Integration.Tests.PublicApi;
using RaftSim.Runtime;
using RaftSim.Variables;

namespace RaftSim.Integration.Tests.Tidy;

/// <summary>Tests that the public API has no hidden members, and is enough for a package of variables.</summary>
[Deterministic]
public sealed class TidySurfaceTests
{
    [Fact]
    public void Nothing_public_is_hidden_or_obsolete() => Assert.Empty(
        from type in PublicTypes.All
        from member in type.GetMembers().Append(type)
        where member.Module == type.Module
        where member.IsDefined(typeof(EditorBrowsableAttribute)) || member.IsDefined(typeof(ObsoleteAttribute))
        where !member.IsDefined(typeof(CompilerFeatureRequiredAttribute))
        select $"{type.Name}.{member.Name}");

    // The gRPC package sees internals, so the rule can fail.
    [Fact]
    public void Variables_use_only_the_public_API()
    {
        Assert.False(SeesInternals(typeof(VariableStore).Assembly));
        Assert.True(SeesInternals(typeof(RemoteServer).Assembly));
    }

    private static bool SeesInternals(Assembly user) => new[] { typeof(Duration), typeof(RaftClient), typeof(ApiCall) }
        .SelectMany(static type => type.Assembly.GetCustomAttributes<InternalsVisibleToAttribute>())
        .Any(grant => string.Equals(grant.AssemblyName, user.GetName().Name, StringComparison.Ordinal));
}
