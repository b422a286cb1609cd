using System.Text;
using System.Text.RegularExpressions;
using RaftSim.Cli.Processes;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Documents;

/// <summary>Runs the commands of samples in this process: <c>raftsim</c>, <c>echo TEXT | raftsim</c>, and <c>curl</c>.</summary>
internal static partial class SampleShell
{
    /// <summary>Runs a command, and returns its standard output.</summary>
    /// <param name="command">The command line.</param>
    /// <param name="addresses">The HTTP addresses of the test's cluster. A command cannot reach any other.</param>
    public static async Task<string> RunAsync(string command, IReadOnlyList<string> addresses)
    {
        string[] words = [.. Word().Matches(command).Select(static found => found.Value.Trim('\'', '"'))];
        AssertEachIfAny(
            words.Where(static word => word.Contains("://", StringComparison.Ordinal)),
            url => Assert.Contains(new Uri(url[url.IndexOf("http", StringComparison.Ordinal)..]).Authority, addresses));
        return words switch
        {
            ["raftsim", .. string[] args] => await RaftSimAsync(args, "", addresses),
            ["echo", string input, "|", "raftsim", .. string[] args] => await RaftSimAsync(args, input + "\n", addresses),
            ["curl", .. string[] args] => await CurlAsync(args),
            _ => throw new InvalidOperationException($"the test cannot run this command: {command}"),
        };
    }

    private static async Task<string> RaftSimAsync(string[] args, string input, IReadOnlyList<string> addresses)
    {
        using TempDirectory directory = new();
        using StringReader reader = new(input);

        // Nothing can listen on port 0, so a command that needs a cluster fails without one.
        Dictionary<string, string> variables = new(StringComparer.Ordinal)
        {
            ["NOMAD_ADDR"] = "http://" + (addresses.Count > 0 ? addresses[0] : "127.0.0.1:0"),
        };
        (int exit, string output, string error) =
            await InProcess.RunAsync(directory.Path, terminal => terminal with { In = reader, Environment = variables }, args);

        // The exit code of status is its verdict, and a sample may show a degraded cluster.
        Assert.True(exit == 0 || (exit, args) is (2, ["status", ..]), $"ended with {exit}: {error}");

        // The pages show the installed command, and a build names itself differently.
        return output.Replace(ProgramInfo.CommandLineFor(""), "raftsim ", StringComparison.Ordinal);
    }

    private static async Task<string> CurlAsync(string[] args)
    {
        string? ValueOf(string option) => args.SkipWhile(word => word != option).ElementAtOrDefault(1);

        Assert.DoesNotContain(args, static word => word is ['-', ..] and not ("-X" or "-d"));
        string? body = ValueOf("-d");
        using HttpRequestMessage request = new(
            new HttpMethod(ValueOf("-X") ?? (body is null ? "GET" : "POST")),
            args.Single(static word => word.StartsWith("http://", StringComparison.Ordinal)));
        request.Content = body is null ? null : new StringContent(body, Encoding.UTF8, "application/x-www-form-urlencoded");
        using HttpClient client = new();
        using HttpResponseMessage reply = await client.SendAsync(request).DefaultTimeout();
        return await reply.Content.ReadAsStringAsync();
    }

    [GeneratedRegex(@"'[^']*'|\S+")]
    private static partial Regex Word();
}
