using RaftSim.Server;

namespace RaftSim.Simulation.Ending;

/// <summary>
/// Fills a server's event buffer exactly, and then overflows it. A watcher must receive the full buffer in pages, and must be
/// notified of lost events after the overflow. <see cref="Checkers.Watches"/> checks the events, and detects a premature loss.
/// </summary>
/// <param name="world">The world.</param>
/// <param name="isByBytes">Whether the limit of 16 MiB is reached, and not that of 65,536 events.</param>
internal sealed class EventBufferCheck(World world, bool isByBytes) : ServiceCheck(world)
{
    /// <inheritdoc/>
    public override string Name => "watches";

    protected override void Run(int leader)
    {
        // Each of these commands fills one page.
        ReadOnlyMemory<byte> command = isByBytes ? TallyServices.LargeEventCommand : TallyServices.ManyEventsCommand;
        LogIndex[] indexes = [.. Enumerable.Range(0, isByBytes ? 16 : 64).Select(_ => Publish())];
        WatchReply firstPage = Watch(indexes[0].Previous);
        Require(firstPage.IsLost || firstPage.Through == indexes[0],
            $"server {leader} returns the events up to index {firstPage.Through} in one reply, but {indexes[0]} fills a page");

        Publish();
        Require(Watch(indexes[0].Previous).IsLost, $"server {leader} keeps too much: the events of index {indexes[0]}");
        Watch(indexes[0]);

        // If leadership has moved, the server has the reply before it has applied the command.
        LogIndex Publish()
        {
            LogIndex index = Write(leader, command).Index;
            Retry(leader, () => new WaitForIndexRequest(index), reply => reply is WatchReply done && done.Through >= index);
            return index;
        }

        WatchReply Watch(LogIndex after) =>
            (WatchReply)Retry(leader, () => new WatchRequest(after), static reply => reply is WatchReply);
    }
}
