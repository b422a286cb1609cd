using System.Text;

namespace RaftSim.Core.Tests.Server;

public sealed class ServerIdTests
{
    private static readonly string[] Texts =
    [
        "", "a", "ab", "b", "é", "\u4E2D", "\uD7FF", "\uE000", "\uFF21", "\uFFFD", "\U0001F600", "\U0001F601", "\U0010FFFF",
        "\uFF21\U0001F600",
    ];

    // Ids are ordered by their UTF-8 bytes, as in the original programs. UTF-16 orders them differently: there a
    // surrogate pair is smaller than some of the code points that come before it.
    [Fact]
    public void Ids_are_ordered_by_their_bytes()
    {
        foreach (string left in Texts)
        {
            foreach (string right in Texts)
            {
                int bytes = Encoding.UTF8.GetBytes(left).AsSpan().SequenceCompareTo(Encoding.UTF8.GetBytes(right));
                Assert.Equal(Math.Sign(bytes), Math.Sign(new ServerId(left).CompareTo(new ServerId(right))));
            }
        }

        Assert.True(default(ServerId).CompareTo(new ServerId("")) == 0);
        Assert.True(default(ServerId).CompareTo(new ServerId("a")) < 0);
    }
}
