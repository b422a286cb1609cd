using RaftSim.Http;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Tidy;

/// <summary>Tests the declarations of Runtime and Http. The rules are in SignatureRules.</summary>
[Deterministic]
public sealed class TidySignatureTests
{
    // Public classes cannot be inherited from. The tests of Core prove that this rule can fail.
    [Fact]
    public void Public_classes_are_sealed_or_closed() => Assert.Empty(SignatureRules.InheritableClasses(
        SignatureRules.HandWritten(typeof(ServerHost).Assembly)
            .Concat(SignatureRules.HandWritten(typeof(OperatorEndpoints).Assembly))));
}
