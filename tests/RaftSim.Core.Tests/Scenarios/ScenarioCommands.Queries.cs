using RaftSim.Core.Tests.Raft;
using RaftSim.Raft;

namespace RaftSim.Core.Tests.Scenarios;

// Commands that show something and change nothing.
internal sealed partial class ScenarioCommands
{
    private void AddQueries()
    {
        _commands.Add("status", a => PrintGrouped(a, RecordStatus));
        _commands.Add("config", a => PrintGrouped(a, ConfigurationOf));
        _commands.Add("log", a => PrintGrouped(a, LogOf));
        _commands.Add("disk", a => PrintGrouped(a, DiskOf));
        _commands.Add("applied", a => PrintGrouped(a, AppliedOf));
        _commands.Add("progress", ShowProgress);
        _commands.Add("messages", ShowMessages);
    }

    // Shows the named servers, or all of them, and groups those with the same text.
    private void PrintGrouped(ScenarioArguments a, Func<int, string> show)
    {
        var numbers = new List<int>();
        while (a.OptionalNumber("a server") is { } number)
        {
            numbers.Add(Known(number));
        }

        a.Done();
        _output.AddRange(ScenarioText.Grouped(
            (numbers.Count > 0 ? numbers : World.Numbers).Select(n => ($"s{n}", show(n)))));
    }

    // Remembers the status, so that the end of the step does not repeat it.
    private string RecordStatus(int number)
    {
        string status = StatusOf(number);
        _before[number] = _before.GetValueOrDefault(number) with { Status = status };
        return status;
    }

    private string LogOf(int number)
    {
        if (World.IsDown(number))
        {
            return "down";
        }

        TestServer server = World.Server(number);
        IEnumerable<LogEntry> entries = Enumerable.Range(1, (int)server.Status.LastIndex.Value)
            .Select(i => server.Node.EntryAt(new LogIndex((ulong)i)));
        return $"log: {ScenarioText.Log([.. entries], server.Status.Commit)}";
    }

    private string DiskOf(int number)
    {
        TestServer server = World.Any(number);
        string disk = $"disk: {ScenarioText.Of(server.DiskHardState)} [{ScenarioText.Runs([.. server.Disk])}]";
        foreach ((ulong sequence, HardState? hardState, LogIndex? truncateFrom, LogEntry[] entries) in server.Writes)
        {
            disk += Text($"; write {sequence} under way: {ScenarioText.Batch(hardState, truncateFrom, entries)}");
        }

        return disk;
    }

    private string AppliedOf(int number)
    {
        if (World.IsDown(number))
        {
            return "down";
        }

        string entries = string.Join(", ", World.Server(number).Committed.Select(ScenarioText.Of));
        return $"applied: {(entries.Length > 0 ? entries : "nothing")}";
    }

    private void ShowProgress(ScenarioArguments a)
    {
        TestServer server = World.Server(LastNumber(a));
        if (server.Status.Role != RaftRole.Leader)
        {
            throw new FormatException($"{server.Id} does not lead");
        }

        foreach (ProgressStatus progress in server.Node.GetProgress())
        {
            Print($"{server.Id} on {ScenarioText.Of(progress)}");
        }
    }

    private void ShowMessages(ScenarioArguments a)
    {
        a.Done();
        World.BeginStep();
        foreach (RaftMessage message in World.Cluster.Network)
        {
            Print($"on its way: {ScenarioText.Of(message)}");
        }

        if (World.Cluster.Network.Count == 0)
        {
            Print("no message is on its way");
        }

        foreach (RaftMessage message in World.Held)
        {
            Print($"held: {ScenarioText.Of(message)}");
        }
    }
}
