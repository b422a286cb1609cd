namespace RaftSim.Simulation.Tests;

/// <summary>Tests the list that grows in pages.</summary>
public sealed class PagedListTests
{
    [Fact]
    public void A_paged_list_behaves_like_a_list()
    {
        Prng draws = new(1);
        PagedList<int> pages = new();
        List<int> list = [];
        for (int i = 0; i < 5_000; i++)
        {
            if (draws.Chance(1, 300))
            {
                int kept = (int)draws.Below((ulong)list.Count + 1);
                pages.Truncate(kept);
                list.RemoveRange(kept, list.Count - kept);
            }

            pages.Add(i);
            list.Add(i);
            Assert.Equal(list.Count, pages.Count);
            int at = (int)draws.Below((ulong)list.Count);
            Assert.Equal(list[at], pages[at]);
        }

        Assert.Equal(list, Enumerable.Range(0, pages.Count).Select(position => pages[position]));
        Assert.Throws<InvariantException>(() => pages[pages.Count]);
    }
}
