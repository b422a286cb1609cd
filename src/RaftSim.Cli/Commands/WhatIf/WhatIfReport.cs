using RaftSim.Simulation.Scenarios;
using RaftSim.WhatIf.Advisor;
using RaftSim.WhatIf.Reports;

namespace RaftSim.Cli.Commands.WhatIf;

/// <summary>Decides what a what-if result says, both on the terminal and on a page.</summary>
internal sealed class WhatIfReport(IReportWriter writer)
{
    /// <summary>Writes the warning about servers that are treated as down, if there are any.</summary>
    public void WriteWarning(WhatIfInput input)
    {
        foreach (string warning in input.SuspectWarning)
        {
            WriteLine(warning, LineStyle.BadVerdict);
            WriteLine("");
        }
    }

    /// <summary>Writes what was found in a running cluster, and what was assumed.</summary>
    public void WriteFindings(WhatIfInput input) => WriteLists(input.Sections);

    /// <summary>Writes the scenario, the verdict, the run reports, and the summary of all runs.</summary>
    public void Write(WhatIfOutcome outcome)
    {
        WhatIfScenario scenario = outcome.WhatIf;
        WriteLine(scenario.Title, LineStyle.Title);
        WriteLine($"Product: {scenario.Product.Title()}");
        WriteLine("");
        WriteLine(outcome.InterruptionNotice, LineStyle.Notice);
        WriteLine(outcome.Headline, outcome.Level switch
        {
            GradeLevel.Unharmed => LineStyle.GoodVerdict,
            < GradeLevel.MayBeLost => LineStyle.WeakVerdict,
            _ => LineStyle.BadVerdict,
        });
        WriteLine(outcome.Result.Verdict);
        WriteLine(outcome.Caveat, LineStyle.Notice);
        WriteLine(outcome.EarlyEndNotice, LineStyle.Notice);
        WriteLine(outcome.ExpectationFailure, LineStyle.Failure);
        writer.DrawChart(outcome);
        foreach (ReportTable run in outcome.Reports)
        {
            WriteHeading(run.Heading);
            writer.WriteTable(run);
        }

        if (outcome.Result.Count > 1)
        {
            WriteLine("");
            WriteLines(outcome.Result.Summary);
            WhatIfArguments worst = scenario.Replay(outcome.Result.Worst.Seed);
            if (scenario.Product == Product.RaftSim)
            {
                worst = worst.With(WhatIfOptions.Html.Name, "worst.html");
            }

            WriteLine($"See the worst run: {worst.ToCommand()}");
        }
    }

    /// <summary>Writes how to bring the cluster back, if it is lost or weakened.</summary>
    public void WriteRecovery(WhatIfOutcome outcome)
    {
        if (outcome.Recovery is { } recovery)
        {
            WriteHeading("Recovery");
            WriteLines(recovery.Notes.Select(static note => $"  {note}"));
        }
    }

    /// <summary>Writes the remedies that work, each with its verdict and its command, if any were tried.</summary>
    public void WriteAdvice(WhatIfOutcome outcome)
    {
        if (outcome.Advice is not { } advice)
        {
            return;
        }

        WriteHeading("Advice");
        foreach ((string text, string cost, WhatIfOutcome remedied) in advice.WorkingRemedies)
        {
            WriteLine($"  {text}", LineStyle.Remedy);
            WriteLines([$"    Cost: {cost}.", $"    {remedied.Result.Grade.Headline}"]);
            WriteLine($"    {remedied.WhatIf.Arguments.ToCommand()}", LineStyle.Command);
        }

        WriteLines(advice.Notes.Select(static note => $"  {note}"));
    }

    /// <summary>Writes the table of a check-up, the command for each row, and the recoveries and remedies of all rows.</summary>
    public void Write(CheckUp checkUp)
    {
        WriteLine(checkUp.Title, LineStyle.Title);
        WriteLines(checkUp.Customizations);
        WriteLine(checkUp.Verdict, checkUp.Passes ? LineStyle.GoodVerdict : LineStyle.BadVerdict);
        WriteLine("");
        writer.WriteTable(checkUp.Checks);
        WriteLines([$"  {CheckUp.PacingNote}", ""]);
        WriteLists(checkUp.Sections);
        WriteLine("The report for each row", LineStyle.Heading);
        WriteLines(
            checkUp.Checks.Where(static check => check.Arguments is not null)
                .Select(static check => $"  {check.Arguments!.ToCommand()}"),
            LineStyle.Command);
        CheckUpAdvice advice = new(checkUp);
        if (advice.RecoveryNotes.Any())
        {
            WriteHeading("Recovery");
            WriteLines(advice.RecoveryNotes.Select(static note => $"  {note}"));
        }

        if (advice.Notes.Any())
        {
            WriteAdvice(advice);
        }
    }

    private void WriteAdvice(CheckUpAdvice advice)
    {
        WriteHeading("Advice");
        foreach (CheckUpRemedy remedy in advice.Remedies)
        {
            WriteLine($"  {remedy.Text}", LineStyle.Remedy);
            WriteLines([$"    {remedy.Reach}", $"    Cost: {remedy.Cost}."]);
            foreach ((string title, WhatIfOutcome remedied) in remedy.Rows)
            {
                WriteLine($"    {title}: {remedied.Result.Grade.Headline}");
                WriteLine($"      {remedied.WhatIf.Arguments.ToCommand()}", LineStyle.Command);
            }
        }

        WriteLines(advice.Notes.Select(static note => $"  {note}"));
    }

    private void WriteHeading(string heading)
    {
        WriteLine("");
        WriteLine(heading, LineStyle.Heading);
    }

    private void WriteLists(IEnumerable<(string, IReadOnlyList<string>)> lists)
    {
        foreach ((string heading, IReadOnlyList<string> items) in lists)
        {
            WriteLine(heading, LineStyle.Heading);
            WriteLines(items.Select(static item => $"  {item}"), LineStyle.Item);
            WriteLine("");
        }
    }

    private void WriteLines(IEnumerable<string> lines, LineStyle style = LineStyle.Plain)
    {
        foreach (string line in lines)
        {
            WriteLine(line, style);
        }
    }

    private void WriteLine(string? text, LineStyle style = LineStyle.Plain)
    {
        if (text is not null)
        {
            writer.WriteLine(text, style);
        }
    }
}
