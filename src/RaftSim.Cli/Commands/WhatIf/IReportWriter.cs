using RaftSim.WhatIf.Advisor;

namespace RaftSim.Cli.Commands.WhatIf;

/// <summary>The role of a line in a <see cref="WhatIfReport"/>.</summary>
internal enum LineStyle
{
    Plain,
    Title,
    Heading,
    Item,
    Remedy,
    Command,
    Notice,
    Failure,
    GoodVerdict,
    WeakVerdict,
    BadVerdict,
}

/// <summary>Formats the parts of a <see cref="WhatIfReport"/>, for the terminal or for a page.</summary>
internal interface IReportWriter
{
    /// <summary>Writes a line. Its indentation, and an empty line, matter only on the terminal.</summary>
    void WriteLine(string text, LineStyle style);

    /// <summary>Writes the table of a run.</summary>
    void WriteTable(ReportTable run);

    /// <summary>Writes the table of a check-up.</summary>
    void WriteTable(IReadOnlyList<Check> checks);

    /// <summary>Draws <see cref="WhatIfOutcome.ShownRun"/>, if the output can show a chart.</summary>
    void DrawChart(WhatIfOutcome outcome);
}
