using RaftSim.Http.Access;
using RaftSim.Http.Go;

namespace RaftSim.Integration.Tests.Http.Access;

/// <summary>Tests the pages of the token list against a plain sort of all tokens.</summary>
public sealed class TokenPageTests
{
    [Theory]
    [InlineData("", false)]
    [InlineData("", true)]
    [InlineData("a", false)]
    [InlineData("B", true)]
    public void The_pages_hold_each_remaining_token_once_and_in_order(string prefix, bool isReversed)
    {
        AccessState state = StateOf(400);
        state = state.Tokens.Keys.Where(static (_, position) => position % 3 == 0)
            .Aggregate(state, static (rest, accessor) => rest.Without(AclRecordCodec.TokenPrefix + accessor));
        IEnumerable<string> sorted = state.Tokens.Values
            .Where(token => token.Name.StartsWith(prefix, StringComparison.OrdinalIgnoreCase))
            .OrderBy(token => prefix.Length > 0 ? 0 : token.CreateIndex.Value).Select(static token => token.Name);
        List<string[]> pages = [];
        for (string? next = ""; next is not null;)
        {
            TokenPage page = PageOf(state, $"per_page=7&prefix={prefix}&reverse={(isReversed ? "true" : "")}&next_token={next}");
            pages.Add([.. page.Tokens.Select(static token => token.Name)]);
            next = page.Next;
        }

        Assert.Equal((isReversed ? sorted.Reverse() : sorted).Chunk(7), pages);
    }

    [Fact]
    public void A_page_needs_no_memory_for_the_other_tokens()
    {
        AccessState state = StateOf(3_000);
        PageOf(state, "per_page=20");
        long before = GC.GetAllocatedBytesForCurrentThread();

        PageOf(state, "per_page=20");

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 10_000);
    }

    private static TokenPage PageOf(AccessState state, string query) => TokenPage.Of(state, GoQuery.Parse(new("?" + query)));

    private static AccessState StateOf(int count)
    {
        Prng random = new(1);
        return Enumerable.Range(0, count).Aggregate(AccessState.None, (state, number) =>
        {
            byte[] hash = AccessSettings.HashOf($"{number}");
            LogIndex index = new(1 + random.Below(100));
            byte[] token = AclRecordCodec.Serialize(new StoredToken(hash, "", true, [], false, default, null));
            return state.With(new($"{AclRecordCodec.TokenPrefix}{new Guid(hash[..16])}", token, index, index), 0);
        });
    }
}
