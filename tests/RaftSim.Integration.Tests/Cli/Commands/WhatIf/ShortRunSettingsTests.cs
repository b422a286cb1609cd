using RaftSim.Cli;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests that <c>raftsim what-if</c> starts with the runtime settings that suit it.</summary>
[Extended]
[Collection(Exclusive.Name)]
public sealed class ShortRunSettingsTests
{
    private const string Delay = "DOTNET_TC_CallCountingDelayMs";

    // The variables of the user stay, and the second start is the last one.
    [Fact]
    public void Only_missing_settings_are_added()
    {
        Dictionary<string, string> given = new(StringComparer.Ordinal) { ["HOME"] = "/home", ["DOTNET_TieredPGO"] = "1" };

        IReadOnlyDictionary<string, string>? all = ShortRunSettings.AddTo(given);

        Assert.NotNull(all);
        Assert.Equal(("/home", "1", "0"), (all["HOME"], all["DOTNET_TieredPGO"], all[Delay]));
        Assert.Null(ShortRunSettings.AddTo(all));
    }

    // The real program has the settings when it opens the question, and answers it once.
    [FactOn(Systems.Linux)]
    public async Task What_if_runs_with_the_settings()
    {
        using TemporaryFolder folder = new();
        await using ChildServer pipe = ChildServer.Run(folder.Path, "mkfifo", "question");
        Assert.Equal(0, await pipe.EndAsync());
        await using ChildServer run = ChildServer.Start(folder.Path, "what-if", "question", "--seed", "1");

        // Opening a pipe waits for its reader.
        Task<FileStream> opening = Task.Run(() => new FileStream(
            Path.Combine(folder.Path, "question"), FileMode.Open, FileAccess.Write, FileShare.ReadWrite));
        await using (StreamWriter question = new(await opening.WaitAsync(Quick.SafetyNet)))
        {
            Assert.Contains($"\0{Delay}=0\0", await File.ReadAllTextAsync($"/proc/{run.Id}/environ"), StringComparison.Ordinal);
            await question.WriteAsync("for 2s\nat 1s stop s1\n");
        }

        Assert.Equal(0, await run.EndAsync());
        Assert.Single(run.Out.Text.Split('\n'), static line => line.Contains("s1 stops", StringComparison.Ordinal));
    }
}
