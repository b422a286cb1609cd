using Xunit.Abstractions;
using Xunit.Sdk;

namespace RaftSim.TestUtilities;

/// <summary>
/// Moves a test or a class of the extended tier from <c>.ci/run</c> to <c>.ci/long</c>, with the trait <c>Speed=Slow</c>. It does
/// not change the tier.
/// </summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
[TraitDiscoverer("RaftSim.TestUtilities." + nameof(SlowDiscoverer), "RaftSim.TestUtilities")]
internal sealed class SlowAttribute : Attribute, ITraitAttribute;

/// <summary>Gives xunit the trait of <see cref="SlowAttribute"/>.</summary>
public sealed class SlowDiscoverer : ITraitDiscoverer
{
    public IEnumerable<KeyValuePair<string, string>> GetTraits(IAttributeInfo traitAttribute) => [new("Speed", "Slow")];
}
