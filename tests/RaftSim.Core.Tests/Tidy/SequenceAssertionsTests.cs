using Xunit.Sdk;

namespace RaftSim.Core.Tests.Tidy;

/// <summary>Proves that the shared assertions about sequences can fail.</summary>
public sealed class SequenceAssertionsTests
{
    [Fact]
    public async Task An_empty_sequence_fails_by_its_name()
    {
        bool[] sent = [];

        FalseException failure = Assert.Throws<FalseException>(() => AssertEach(sent, Assert.True));

        Assert.Equal("sent is empty, so nothing was checked", failure.Message);
        await Assert.ThrowsAsync<FalseException>(() => AssertEachAsync(sent, static _ => Task.CompletedTask));
    }

    [Fact]
    public void Every_item_is_checked()
    {
        Assert.Throws<AllException>(static () => AssertEach([true, false], Assert.True));
        Assert.Throws<AllException>(static () => AssertEachIfAny([true, false], Assert.True));
    }
}
