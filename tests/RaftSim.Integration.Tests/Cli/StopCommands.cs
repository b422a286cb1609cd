using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Runs <c>safe-to-stop</c> and <c>status</c> against a server. An election may delay any of their results.</summary>
internal static class StopCommands
{
    /// <summary>Runs a check that must pass, and returns its output.</summary>
    public static async Task<string> CheckAsync(IOperator asked, string arguments)
    {
        await using WebApplication api = await TestWeb.ServeAsync(asked);
        string[] command = ["operator", "safe-to-stop", "-address", api.Urls.Single(), .. arguments.Split(' ')];
        return (await InProcess.EndAsync(0, ".", null, command)).Out;
    }

    public static async Task WaitUntilSafeAsync(IOperator asked, string stopping) =>
        Assert.StartsWith("Safe", await CheckAsync(asked, $"-wait 80s {stopping}"), StringComparison.Ordinal);

    /// <summary>Repeats a check, which must never pass, until its reason has all the parts.</summary>
    public static async Task WaitForRefusalAsync(IOperator asked, string stopping, params string[] parts)
    {
        await using WebApplication api = await TestWeb.ServeAsync(asked);
        await Wait.UntilAsync(
            () => InProcess.EndAsync(1, ".", null, "operator", "safe-to-stop", "-address", api.Urls.Single(), stopping),
            run => parts.All(part => run.Error.Contains(part, StringComparison.Ordinal)),
            string.Join(", ", parts));
    }

    public static Task WaitForNoteAsync(IOperator asked, string part) =>
        WaitForNotesAsync(asked, notes => notes.Any(note => note.Contains(part, StringComparison.Ordinal)));

    public static Task WaitForNoNoteAsync(IOperator asked) => WaitForNotesAsync(asked, static notes => notes is []);

    private static async Task WaitForNotesAsync(IOperator asked, Func<string[], bool> holds)
    {
        await using WebApplication api = await TestWeb.ServeAsync(asked);
        await Wait.UntilAsync(
            () => InProcess.RunAsync(".", null, "status", "-json", "-address", api.Urls.Single()),
            run => run.Exit == 0 && holds([.. JsonNode.Parse(run.Out)!["Notes"]!.AsArray().GetValues<string>()]),
            "the notes of a healthy cluster");
    }
}
