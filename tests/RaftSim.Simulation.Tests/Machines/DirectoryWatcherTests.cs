using RaftSim.Simulation.Directories;

namespace RaftSim.Simulation.Tests.Machines;

/// <summary>Tests which states of real files a crash within a call can leave.</summary>
public sealed class DirectoryWatcherTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("raftsim-test-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    // A crash leaves every state that the order of the changes determines, and none that the code did not go through.
    // The directory begins with a=1 and b=1. A step writes (=), appends (+), renames (>) or deletes (-).
    [TheoryOn(Systems.Linux)]
    [InlineData("a=2 b=2", "a=2 b=1 | a=2 b=2")]
    [InlineData("b=2 a+2", "a=1 b=2 | a=12 b=2")]
    [InlineData("a=2 b=2 a=3", "a=3 b=2")]
    [InlineData("a>c b-", "b=1 c=1 | c=1")]
    [InlineData("t=2 t>a t=3 t>b", "a=1 b=1 t= | a=2 b=1 | a=2 b=1 t= | a=2 b=3")]
    public void A_crash_leaves_only_states_that_the_directory_has_had(string steps, string states) =>
        Assert.Equal(states, StatesLeftBy(steps));

    // The order is known on every system if only one file changes.
    [Fact]
    public void A_crash_leaves_any_part_of_an_append() => Assert.Equal("a=1 b=1 | a=12 b=1 | a=123 b=1", StatesLeftBy("a+23"));

    // A change that the watch has not seen, as through a mapped file, rules out every state in between.
    [Fact]
    public void A_change_of_unknown_order_leaves_only_the_last_state()
    {
        Array.ForEach(["a=1", "b=1"], Do);
        DirectoryImage before = DirectoryImage.Of(_directory)!;
        Array.ForEach(["a=2", "b+2345"], Do);
        DirectoryImage after = DirectoryImage.Of(_directory)!;

        AssertEach(Enumerable.Range(1, 20), seed =>
            Assert.Same(after, before.RandomStateBetween(after, [new("b", FileChangeKind.Written)], new Prng((ulong)seed))));
    }

    private string StatesLeftBy(string steps)
    {
        Array.ForEach(["a=1", "b=1"], Do);
        DirectoryImage before = DirectoryImage.Of(_directory)!;
        using DirectoryWatcher watch = new(_directory);
        Array.ForEach(steps.Split(' '), Do);
        DirectoryImage after = DirectoryImage.Of(_directory)!;
        IReadOnlyList<FileChange> changes = watch.ChangesUntil(after);

        IEnumerable<string> left = Enumerable.Range(1, 60)
            .Select(seed => Describe(before.RandomStateBetween(after, changes, new Prng((ulong)seed)))).Distinct();
        return string.Join(" | ", left.Order(StringComparer.Ordinal));
    }

    private void Do(string step)
    {
        string file = Path.Combine(_directory, step[..1]);
        Action action = step[1] switch
        {
            '=' => () => File.WriteAllText(file, step[2..]),
            '+' => () => File.AppendAllText(file, step[2..]),
            '>' => () => File.Move(file, Path.Combine(_directory, step[2..]), overwrite: true),
            _ => () => File.Delete(file),
        };
        action();
    }

    private string Describe(DirectoryImage image)
    {
        image.WriteTo(_directory);
        return string.Join(' ', Directory.GetFiles(_directory).Order(StringComparer.Ordinal)
            .Select(static file => $"{Path.GetFileName(file)}={File.ReadAllText(file)}"));
    }
}
