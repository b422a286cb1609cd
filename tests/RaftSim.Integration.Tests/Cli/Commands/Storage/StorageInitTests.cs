using System.Globalization;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests that <c>raftsim storage init</c> finds the server's directory, and when its request counts.</summary>
[Deterministic]
public sealed class StorageInitTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    private string Data => Path.Combine(_directory.Path, "s1");

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Only_a_new_directory_is_reported_as_created()
    {
        string[] init = ["storage", "init", "--data-dir", "s1"];

        (string first, _) = await InProcess.EndAsync(0, _directory.Path, null, init);
        (string second, _) = await InProcess.EndAsync(0, _directory.Path, null, init);

        Assert.Contains($"{Data} did not exist, and was created for the user ", first, StringComparison.Ordinal);
        Assert.DoesNotContain("created", second, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("intact")]
    [InlineData("corrupt")]
    [InlineData("DotNext's own")]
    public async Task A_directory_with_a_log_gets_no_request(string log)
    {
        if (log is "DotNext's own")
        {
            EngineMarker.Claim(Data, Engines.DotNext);
            Directory.CreateDirectory(Path.Combine(Data, Engines.DotNext));
        }
        else
        {
            StoredDirectory.Make(Data);
        }

        if (log is "corrupt")
        {
            StoredDirectory.Flip(Data, StoredDirectory.First, 30_000);
        }

        string before = StoredDirectory.Fingerprint(Data);

        (string output, _) = await InProcess.EndAsync(0, _directory.Path, null, "storage", "init", "--data-dir", "s1");

        Assert.Equal($"{Data} already belongs to a cluster. Nothing has changed.\n", output);
        Assert.Equal(before, StoredDirectory.Fingerprint(Data));
    }

    // A copy of an old file keeps its name, and a clock that was wrong shows in both.
    [Theory]
    [InlineData(-59, -59, true)]
    [InlineData(-61, 0, false)]
    [InlineData(0, -61, false)]
    [InlineData(61, 61, false)]
    public void A_request_lasts_for_an_hour(int minutesInName, int minutesInDate, bool isPending)
    {
        using TempDirectory directory = new();
        DateTime now = TimeProvider.System.GetUtcNow().UtcDateTime;
        string time = now.AddMinutes(minutesInName).ToString("yyyyMMdd'T'HHmmss'Z'", CultureInfo.InvariantCulture);
        string path = Path.Combine(directory.Path, $"init-{time}");
        File.WriteAllBytes(path, []);
        File.SetLastWriteTimeUtc(path, now.AddMinutes(minutesInDate));
        File.WriteAllBytes(Path.Combine(directory.Path, "init-script.sh"), []);
        InitFile request = new(directory.Path);

        Assert.Equal(isPending, request.DescribeExpiredDate() is null);
        Assert.Equal((isPending, isPending), (request.IsPending(), request.Withdraw()));
        Assert.Equal(["init-script.sh"], Directory.GetFiles(directory.Path).Select(Path.GetFileName), StringComparer.Ordinal);
    }

    [Theory]
    [InlineData("RAFTSIM_DATA_DIR")]
    [InlineData("RaftSim__DataDir")]
    [InlineData("appsettings.json")]
    public async Task The_directory_comes_from_the_settings_of_the_server(string source)
    {
        Dictionary<string, string> environment = new(StringComparer.Ordinal) { [source] = "s1" };
        await File.WriteAllTextAsync(Path.Combine(_directory.Path, source), """{"RaftSim":{"DataDir":"s1"}}""");

        await InProcess.EndAsync(0, _directory.Path, terminal => terminal with { Environment = environment }, "storage", "init");

        Assert.Single(Directory.GetFiles(Data, "init-*"));
    }

    [Theory]
    [InlineData("inspect", "RAFTSIM_DATA_DIR \"s1\": is empty: it contains no log")]
    [InlineData("verify", "RAFTSIM_DATA_DIR \"s1\": is empty: it contains no log")]
    [InlineData("verify --data-dir other", "other: does not exist")]
    [InlineData("init --data-dir=", "--data-dir: must be given")]
    public async Task Every_command_reads_the_variable_unless_it_has_the_option(string command, string error)
    {
        Directory.CreateDirectory(Data);
        Dictionary<string, string> environment = new(StringComparer.Ordinal) { ["RAFTSIM_DATA_DIR"] = "s1" };

        string line = await InProcess.FailAsync(_directory.Path, environment, ["storage", .. command.Split(' ')]);

        Assert.EndsWith(error, line, StringComparison.Ordinal);
    }
}
