using Xunit.Abstractions;
using Xunit.Sdk;

namespace RaftSim.TestUtilities;

/// <summary>
/// Puts a test or a class into the extended tier, which <c>dotnet test</c> runs only with a filter, such as
/// <c>--filter Tier=Extended</c>. In the integration tests, that tier is the default.
/// </summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
[TraitDiscoverer("RaftSim.TestUtilities." + nameof(ExtendedDiscoverer), "RaftSim.TestUtilities")]
internal sealed class ExtendedAttribute : Attribute, ITraitAttribute;

/// <summary>Gives xunit the trait of <see cref="ExtendedAttribute"/>.</summary>
public sealed class ExtendedDiscoverer : ITraitDiscoverer
{
    public IEnumerable<KeyValuePair<string, string>> GetTraits(IAttributeInfo traitAttribute) => [new("Tier", "Extended")];
}
