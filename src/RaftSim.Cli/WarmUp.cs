using RaftSim.Simulation;
using RaftSim.Simulation.Stories;

namespace RaftSim.Cli;

/// <summary>
/// Answers a tiny question in the background and drops the answer. The first runs of <c>what-if</c> all wait for the compiler at
/// the same method. This gives it a head start on an idle processor, and reaches the code for the end of a run early.
/// </summary>
internal static class WarmUp
{
    // Needs most parts of a server, and hardly any time.
    private const string Question = "servers 1\nfor 2s\nat 1s stop leader\nat 1500ms restart all";

    /// <summary>Starts the thread, which does not delay the end of the process.</summary>
    public static void Begin() => new Thread(static () => Answer()) { IsBackground = true }.Start();

    private static (string Verdict, IReadOnlyList<string> Summary) Answer()
    {
        WhatIfAnswer answer = new([SimScenario.Parse(Question).TellUnless(null, 1)]);
        return (answer.Verdict, answer.Summary);
    }
}
