using FsCheck.Xunit;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests the order in which a server keeps its requests.</summary>
public sealed class OrderedRequestsTests
{
    [Property(Replay = "1,7", QuietOnSuccess = true)]
    public void Requests_are_kept_as_in_a_sorted_list(ulong seed)
    {
        Prng prng = new(seed);
        OrderedRequests requests = new();
        SortedList<(ulong Origin, ulong Sequence), PendingRequest> expected = [];
        for (ulong sequence = 1; sequence <= 200; sequence++)
        {
            if (expected.Count > 0 && prng.Chance(2, 5))
            {
                int place = prng.Chance(2, 3) ? 0 : (int)prng.Below((ulong)expected.Count);
                requests.Remove(expected.GetValueAtIndex(place));
                expected.RemoveAt(place);
            }
            else
            {
                ulong origin = prng.Below(3);
                PendingRequest added = new(new(new($"s{origin}"), 1, sequence), new GetAutopilotHealthRequest());
                requests.Add(added);
                expected.Add((origin, sequence), added);
            }

            Assert.Equal(expected.Count, requests.Count);
            Assert.Equal(expected.Values, requests.All.ToArray());
        }
    }
}
