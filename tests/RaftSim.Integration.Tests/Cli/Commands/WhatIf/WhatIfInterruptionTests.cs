using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>After Ctrl+C, <c>raftsim what-if</c> prints what it knows so far, marks it as partial, and ends with 1.</summary>
[TestGroup(TestGroup.CpuBound)]
[Slow]
public sealed class WhatIfInterruptionTests
{
    [Fact]
    public async Task The_report_covers_the_runs_so_far()
    {
        string text = await InterruptAsync("^[1-9].* runs", "what-if --kill 2 --duration 15s --seeds 1..100000");
        Assert.Matches(
            @"(?s)\nPartial result: interrupted after (?<runs>[1-9]\d*) of 100000 runs\.\nLost\."
                + @".* are killed.*\nerror: interrupted after \k<runs> of 100000 runs\n$",
            text);
        Assert.DoesNotContain("Advice", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Advice_is_marked_as_partial() => Assert.EndsWith(
        "\nAdvice\n  Partial advice: the search was interrupted before all remedies were tried.\n"
            + "error: interrupted before all remedies were tried\n",
        await InterruptAsync("^See the worst run", "what-if --kill 2 --duration 15s --seeds 1..2"),
        StringComparison.Ordinal);

    // A check-up that is not complete has not passed.
    [Fact]
    public async Task A_check_up_shows_the_rows_so_far()
    {
        string text = await InterruptAsync(
            "^The leader dies: [1-9]", "what-if --check-up --duration 15s --seeds 1..100000 --json");
        JsonNode checkUp = JsonNode.Parse(text[text.IndexOf('{', StringComparison.Ordinal)..(text.LastIndexOf('}') + 1)])!;
        Assert.Contains(" of 100000 runs (step 1 of 9)\n", text, StringComparison.Ordinal);
        Assert.True((bool)checkUp["Partial"]!);
        Assert.False((bool)checkUp["Passed"]!);
        Assert.Equal(["partial", "not run"], checkUp["Checks"]!.AsArray().Take(2).Select(static one => (string?)one!["Result"]));
    }

    // Returns both outputs together.
    private static async Task<string> InterruptAsync(string line, string command)
    {
        using CancellationTokenSource interruption = new();
        await using InterruptingWriter output = new(line, interruption);

        // A progress line is due at every reading.
        JumpingTime time = new(TimeSpan.FromMinutes(1));
        await InProcess.EndAsync(
            1, ".",
            terminal => terminal with { Out = output, Error = output, CatchInterruption = () => interruption.Token, Time = time },
            command.Split(' '));
        return output.ToString();
    }

    // Presses Ctrl+C at a line.
    private sealed class InterruptingWriter(string line, CancellationTokenSource interruption)
        : StringWriter(new StringBuilder(), null)
    {
        public override void WriteLine(string? value)
        {
            Write($"{value}\n");
            if (Regex.IsMatch(value ?? "", line))
            {
                interruption.Cancel();
            }
        }
    }
}
