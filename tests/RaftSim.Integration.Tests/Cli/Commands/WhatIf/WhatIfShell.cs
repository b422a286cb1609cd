using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Runs commands of what-if in a directory of their own, as a shell would after they were pasted.</summary>
internal sealed partial class WhatIfShell : IDisposable
{
    private readonly TempDirectory _directory = new();

    public string Folder => _directory.Path;

    /// <summary>Splits a command into the arguments of the program.</summary>
    public static string[] Split(string command) =>
    [
        .. Word().Matches(command[command.IndexOf("what-if", StringComparison.Ordinal)..])
            .Select(static word => word.Value.Trim('"')),
    ];

    public void Dispose() => _directory.Dispose();

    /// <summary>Writes q.txt, with a line for each part between semicolons.</summary>
    public Task WriteAsync(string scenario) => File.WriteAllTextAsync(Path.Combine(Folder, "q.txt"), scenario.Replace(';', '\n'));

    public Task<string> ReadAsync(string file) => File.ReadAllTextAsync(Path.Combine(Folder, file));

    /// <summary>Runs a command, checks its exit code, and returns its output.</summary>
    public async Task<string> RunAsync(string command, int exit = 0) =>
        (await InProcess.EndAsync(exit, Folder, null, Split(command))).Out;

    /// <summary>Does the same with --json.</summary>
    public async Task<JsonNode> JsonAsync(string command, int exit = 0) =>
        JsonNode.Parse(await RunAsync($"{command} --json", exit))!;

    [GeneratedRegex("\"[^\"]*\"|\\S+")]
    private static partial Regex Word();
}
