using System.Text.Json;
using Microsoft.Extensions.Time.Testing;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>
/// Tests the output, the question and the result of <c>raftsim storage recover</c>. StorageRecoverClusterTests tests
/// the effect on the cluster.
/// </summary>
[Deterministic]
public sealed class StorageRecoverTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly string _data;

    public StorageRecoverTests()
    {
        _data = Path.Combine(_directory.Path, "s1");
        StoredDirectory.Make(_data);
    }

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task The_right_confirmation_performs_the_recovery()
    {
        (string text, _) = await RecoverAsync(0, "server-1\n", "a=10.0.0.1:1");

        Assert.Contains(
            $"The directory {_data} belongs to server server-1 at 10.0.0.1:1.\n", text, StringComparison.Ordinal);
        Assert.Contains("will replace the membership of entry 5:\n", text, StringComparison.Ordinal);
        Assert.Contains("server-1  10.0.0.1:1  a     voter      voter, this server\n", text, StringComparison.Ordinal);
        Assert.Contains("server-3  10.0.0.3:1        non-voter  removed\n", text, StringComparison.Ordinal);
        Assert.Contains("  1. Entries that were acknowledged by servers that are gone", text, StringComparison.Ordinal);
        Assert.Contains("  2. Entries of this log that were never committed become", text, StringComparison.Ordinal);
        Assert.Contains("  3. A server that is removed must never be started with", text, StringComparison.Ordinal);
        Assert.Contains("  4. Recover only one server", text, StringComparison.Ordinal);
        Assert.Contains("Type the server's id to continue: Done: entry 14 of term ", text, StringComparison.Ordinal);
        JsonElement after = await InspectAsync();
        Assert.Equal(14, after.GetProperty("LastIndex").GetInt32());
        Assert.Equal(after.GetProperty("Term").GetUInt64(), after.GetProperty("LastTerm").GetUInt64());
        Assert.True(after.GetProperty("Term").GetUInt64() > 1 << 20);
        Assert.Equal("server-1", after.GetProperty("Vote").GetString());
        Assert.Equal(14, after.GetProperty("Configuration").GetProperty("Index").GetInt32());
        Assert.Equal(
            """[{"ID":"server-1","Address":"10.0.0.1:1","Disk":"00000000000000010000000000000002","Voter":true,"""
            + "\"AddedAt\":1}]",
            after.GetProperty("Configuration").GetProperty("Servers").GetRawText());
        Assert.Equal(4, after.GetProperty("AutopilotIfAllApplied").GetProperty("ModifyIndex").GetInt32());
        await InProcess.EndAsync(0, _directory.Path, null, "storage", "verify", "--data-dir", _data);
    }

    [Theory]
    [InlineData("yes\n")]
    [InlineData("\n")]
    [InlineData("SERVER-1\n")]
    [InlineData("")]
    public async Task Any_other_answer_changes_nothing(string response)
    {
        string before = StoredDirectory.Fingerprint(_data);

        (string text, string error) = await RecoverAsync(1, response, "10.0.0.1:1");

        Assert.Contains("Risks:", text, StringComparison.Ordinal);
        Assert.Equal("error: the answer is not server-1: nothing was changed\n", error);
        Assert.Equal(before, StoredDirectory.Fingerprint(_data));
    }

    [Fact]
    public async Task The_yes_option_skips_only_the_confirmation()
    {
        StoredDirectory.Overwrite(_data, StoredDirectory.Third, 21_184, "RSF1 torn"u8);

        (string text, _) = await RecoverAsync(0, "", "10.0.0.1:1", "--yes");

        Assert.Contains("Risks:", text, StringComparison.Ordinal);
        Assert.Contains($"note: {StoredDirectory.Third}, offset 21184: ", text, StringComparison.Ordinal);
        Assert.DoesNotContain("Type the server's id", text, StringComparison.Ordinal);
        JsonElement servers = (await InspectAsync()).GetProperty("Configuration").GetProperty("Servers");
        Assert.Equal(
            ["server-1 True 1"],
            servers.EnumerateArray().Select(server =>
                $"{server.GetProperty("ID")} {server.GetProperty("Voter")} {server.GetProperty("AddedAt")}"));
    }

    [Theory]
    [InlineData(1970)]
    [InlineData(2000)]
    [InlineData(2200)]
    [InlineData(2300)]
    public async Task An_impossible_date_changes_nothing_until_it_is_set(int year)
    {
        string before = StoredDirectory.Fingerprint(_data);

        (_, string error) = await RecoverInAsync(year, 1, "10.0.0.1:1");

        Assert.Equal(
            $"error: the system date of this machine is {year}-01-01 00:00 UTC, and fencing tokens are derived from it: "
            + "set the correct date, and try again\n",
            error);
        Assert.Equal(before, StoredDirectory.Fingerprint(_data));
        (string text, _) = await RecoverInAsync(2027, 0, "10.0.0.1:1");
        Assert.Contains("will continue from the system date, 2027-01-01 00:00 UTC.", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_date_before_that_of_an_earlier_recovery_gets_a_note()
    {
        await RecoverInAsync(2100, 0, "10.0.0.1:1");

        (string text, _) = await RecoverInAsync(2027, 0, "10.0.0.9:1");

        Assert.Contains("note: index 4102444800000002 is ahead of the system date, 2027-01-01", text, StringComparison.Ordinal);
        Assert.Contains("note: the log has a command of 2100-01-01 00:00 UTC, which is after", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_only_voter_gets_a_note_that_it_needs_no_recovery()
    {
        const string Note = "note: this server is the only voter, ";

        Assert.DoesNotContain(Note, (await RecoverAsync(0, "", "10.0.0.1:1", "--yes")).Out, StringComparison.Ordinal);
        Assert.Contains(Note, (await RecoverAsync(1, "", "10.0.0.9:1")).Out, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("s1")]
    [InlineData(" server-1")]
    public async Task The_server_is_given_by_name_or_id(string peers)
    {
        await RecoverAsync(0, "", peers, "--yes");

        JsonElement servers = (await InspectAsync()).GetProperty("Configuration").GetProperty("Servers");
        Assert.Equal(["server-1"], servers.EnumerateArray().Select(static one => one.GetProperty("ID").GetString()));
    }

    [Theory]
    [InlineData("10.0.0.1:1,10.0.0.2:1", DataRemedies.ForSeveralSurvivors)]
    [InlineData("s1,s2", DataRemedies.ForSeveralSurvivors)]
    [InlineData("10.0.0.2:1", "names another server: this directory belongs to the one at 10.0.0.1:1")]
    [InlineData("server-2", "names another server: this directory belongs to the one at 10.0.0.1:1")]
    [InlineData("a=server-1", "\"a=server-1\" must be NAME=IP:PORT or IP:PORT")]
    [InlineData("s2", "\"s2\": no such server; the servers are server-1 at 10.0.0.1:1, server-2 at 10.0.0.2:1, "
        + "server-3 at 10.0.0.3:1; the log does not have all names, but NAME=IP:PORT always works")]
    public async Task A_wrong_list_of_peers_is_reported_in_one_line(string peers, string rule)
    {
        string before = StoredDirectory.Fingerprint(_data);

        Assert.Equal($"error: --peers \"{peers}\": {rule}", await InProcess.FailAsync(
            _directory.Path, null, "storage", "recover", "--data-dir", _data, "--yes", "--peers", peers));
        Assert.Equal(before, StoredDirectory.Fingerprint(_data));
    }

    [Fact]
    public async Task A_second_recovery_has_nothing_to_do()
    {
        await RecoverAsync(0, "", "10.0.0.1:1", "--yes");

        Assert.Equal(
            "error: --peers \"10.0.0.1:1\": this is already the only server of the latest configuration in its log, at "
            + "index 14: there is nothing to recover",
            await InProcess.FailAsync(
                _directory.Path, null, "storage", "recover", "--data-dir", _data, "--yes", "--peers", "10.0.0.1:1"));
    }

    [Fact]
    public async Task A_missing_option_is_reported_in_one_line()
    {
        string empty = Directory.CreateDirectory(Path.Combine(_directory.Path, "empty")).FullName;

        Assert.Equal("error: --peers: must be given", await InProcess.FailAsync(
            _directory.Path, null, "storage", "recover", "--data-dir", _data));
        Assert.Equal("error: --data-dir \"empty\": is empty: it contains no log", await InProcess.FailAsync(
            _directory.Path, null, "storage", "recover", "--data-dir", "empty", "--peers", "10.0.0.1:1"));
        Assert.Empty(Directory.EnumerateFileSystemEntries(empty));
        using FileDisk server = new(_data, _ => { });
        Assert.Equal(
            $"error: data directory {_data}: is in use by a running server; stop it first",
            await InProcess.FailAsync(
                _directory.Path, null, "storage", "recover", "--data-dir", _data, "--peers", "10.0.0.1:1"));
    }

    // While the program waits for the operator's answer, no server can start in the directory and change what was shown.
    [Fact]
    public async Task The_directory_stays_locked_during_the_confirmation()
    {
        ServerStartingReader operatorInput = new(_data);
        await InProcess.EndAsync(
            1, _directory.Path, terminal => terminal with { In = operatorInput },
            "storage", "recover", "--data-dir", _data, "--peers", "10.0.0.1:1");

        Assert.Equal($"data directory {_data}: is in use by another server", operatorInput.Refusal);
    }

    private Task<(string Out, string Error)> RecoverAsync(
        int exit, string response, string peers, params string[] more) =>
        InProcess.EndAsync(
            exit, _directory.Path, terminal => terminal with { In = new StringReader(response) },
            ["storage", "recover", "--data-dir", _data, "--peers", peers, .. more]);

    private Task<(string Out, string Error)> RecoverInAsync(int year, int exit, string peers) => InProcess.EndAsync(
        exit, _directory.Path, terminal => terminal with { Time = new FakeTimeProvider(new(year, 1, 1, 0, 0, 0, TimeSpan.Zero)) },
        "storage", "recover", "--data-dir", _data, "--peers", peers, "--yes");

    private async Task<JsonElement> InspectAsync()
    {
        (string text, _) =
            await InProcess.EndAsync(0, _directory.Path, null, "storage", "inspect", "--json", "--data-dir", _data);
        return JsonSerializer.Deserialize<JsonElement>(text);
    }

    // Tries to start a server before it answers.
    private sealed class ServerStartingReader(string folder) : TextReader
    {
        public string Refusal { get; private set; } = "";

        public override int Read()
        {
            Refusal = Assert.Throws<DataFolderException>(() => new FileDisk(folder, _ => { })).Message;
            return -1;
        }
    }
}
