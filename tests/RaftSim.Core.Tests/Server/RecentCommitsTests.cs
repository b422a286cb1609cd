using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>The metrics of a leader's latest commits.</summary>
public sealed class RecentCommitsTests
{
    [Fact]
    public void Commits_count_for_ten_seconds()
    {
        RecentCommits commits = new();
        Assert.Null(commits.At(At(500)));
        commits.Begin(At(1_000));
        commits.Add(3, Ms(2), At(1_100));
        commits.Add(1, Ms(1), At(1_200));
        commits.Add(1, Ms(1), At(3_000));
        Assert.Equal(new(Ms(4_000), 5, Ms(8), Ms(2)), commits.At(At(5_000)));

        // This commit takes the place of the first four.
        commits.Add(2, Ms(1), At(11_100));
        Assert.Equal(new(Ms(9_850), 3, Ms(3), Ms(1)), commits.At(At(11_100)));
        Assert.Equal(new(Ms(9_750), 0, Ms(0), Ms(0)), commits.At(At(60_000)));
    }

    [Fact]
    public void A_new_term_begins_without_commits()
    {
        RecentCommits commits = new();
        commits.Begin(At(0));
        commits.Add(1, Ms(1), At(100));
        commits.Begin(At(2_000));
        Assert.Equal(new(Ms(1_000), 0, Ms(0), Ms(0)), commits.At(At(3_000)));
    }

    private static Duration Ms(long count) => Duration.Milliseconds(count);

    private static MonoTime At(long milliseconds) => new(Ms(milliseconds).Nanos);
}
