namespace RaftSim.Core.Tests.Server;

public sealed class ServerAddressTests
{
    [Theory]
    [InlineData("VM:4647", "vm:4647")]
    [InlineData("[::1]:4647", "[0:0:0:0:0:0:0:1]:4647")]
    [InlineData("[fd00::a0:1]:4647", "[FD00:0000::00A0:1]:4647")]
    [InlineData("[::]:4647", "[0::0]:4647")]
    [InlineData("[::ffff:10.0.0.1]:4647", "[::ffff:a00:1]:4647")]
    public void Spellings_of_one_address_are_the_same(string left, string right)
    {
        Assert.True(new ServerAddress(left).IsSameAs(new ServerAddress(right)));
        Assert.True(new ServerAddress(right).IsSameAs(new ServerAddress(left)));
    }

    [Theory]
    [InlineData("vm:4647", "vm:4648")]
    [InlineData("vm:4647", "vm2:4647")]
    [InlineData("[::1]:4647", "[::1]:4648")]
    [InlineData("[::1]:4647", "[::2]:4647")]
    [InlineData("[::1]:4647", "[0:0:0:0:0:0:0:0:1]:4647")]
    [InlineData("[::1]:4647", "[0:0:0:0:0:0:1]:4647")]
    [InlineData("[::1]:4647", "[::00001]:4647")]
    [InlineData("[::1]:4647", "[::0.0.1]:4647")]
    [InlineData("[::1]:4647", "[:::1]:4647")]
    [InlineData("[::1]:4647", "")]
    [InlineData("vm:4647", "")]
    public void Other_addresses_differ(string left, string right)
    {
        Assert.False(new ServerAddress(left).IsSameAs(new ServerAddress(right)));
        Assert.False(new ServerAddress(right).IsSameAs(new ServerAddress(left)));
    }

    [Fact]
    public void Two_empty_addresses_are_the_same() => Assert.True(default(ServerAddress).IsSameAs(default));
}
