using FsCheck.Xunit;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

public sealed class CommandWindowTests
{
    private readonly CommandWindow _window = new();

    [Fact]
    public void A_command_is_accepted_once()
    {
        Assert.True(_window.TryTake(Command(5)));
        Assert.True(_window.TryTake(Command(3)));
        Assert.False(_window.TryTake(Command(5)));
        Assert.False(_window.TryTake(Command(3)));
        Assert.True(_window.TryTake(Command(4)));
    }

    [Fact]
    public void Origins_and_incarnations_are_distinguished()
    {
        Assert.True(_window.TryTake(Command(5)));
        Assert.True(_window.TryTake(Command(5) with { Incarnation = 2 }));
        Assert.True(_window.TryTake(Command(5) with { Origin = new ServerId("b") }));
    }

    // A command too old for the window is refused, because it may be a copy.
    [Fact]
    public void A_command_older_than_the_window_is_not_accepted()
    {
        Assert.True(_window.TryTake(Command(CommandWindow.Width + 10)));
        Assert.False(_window.TryTake(Command(10)));
        Assert.True(_window.TryTake(Command(11)));
    }

    [Property(Replay = "1,7", QuietOnSuccess = true)]
    public bool The_window_agrees_with_a_set(int[] numbers)
    {
        CommandWindow window = new();
        SortedSet<ulong> seen = [];
        return numbers.All(number =>
        {
            ulong sequence = ((ulong)(uint)number % CommandWindow.Width) + 1;
            return window.TryTake(Command(sequence)) == seen.Add(sequence);
        });
    }

    private static CommandId Command(ulong sequence) => new(new ServerId("a"), 1, sequence);
}
