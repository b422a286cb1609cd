using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests the input of <c>raftsim autopilot evaluate</c>, and its behaviour in a pipe.</summary>
[Deterministic]
public sealed class EvaluateCommandTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("failure-tolerance", "5", "5: must be a JSON object")]
    [InlineData("failure-tolerance", "{\"voters\":5}", "healthy_voters: must be given")]
    [InlineData("failure-tolerance", "{\"voters\":-1}", "voters -1: must be a whole number from 0 to 2147483647")]
    [InlineData(
        "failure-tolerance", "{\"voters\":5,\"healthy_voters\":1.5}",
        "healthy_voters 1.5: must be a whole number from 0 to 2147483647")]
    [InlineData("is-healthy", "{\"node_status\":1}", "node_status 1: must be a string")]
    [InlineData("is-healthy", "{\"node_status\":\"Alive\"}",
        "node_status \"Alive\": must be unknown, alive, failed, left or none")]
    [InlineData("policy", "{\"Servers\":{\"a\":{\"NodeStatus\":\"ok\"}}}",
        "Servers.a.NodeStatus \"ok\": must be unknown, alive, failed, left or none")]
    [InlineData(
        "is-healthy", "{\"node_status\":\"alive\",\"stats\":{\"LastTerm\":18446744073709551616}}",
        "stats.LastTerm 18446744073709551616: must be a whole number from 0 to 18446744073709551615")]
    [InlineData(
        "is-healthy", "{\"node_status\":\"alive\",\"stats\":{\"LastContact\":\"5\"}}",
        "stats.LastContact \"5\": must be whole nanoseconds, or a duration such as 200ms, 10s or 1m30s")]
    [InlineData(
        "voter-order", "{\"servers\":[{\"id\":\"a\",\"since\":\"2020-01-01 00:00:00Z\"}]}",
        "servers[0].since \"2020-01-01 00:00:00Z\": must be an RFC 3339 time from 1678 to 2261, or 0001-01-01T00:00:00Z")]
    [InlineData(
        "voter-order", "{\"servers\":[{\"id\":\"a\"},{\"id\":\"a\"}]}", "servers[1].id \"a\": must not be listed twice")]
    [InlineData("voter-order", "{\"servers\":{\"a\":{}}}", "servers {\"a\":{}}: must be an array")]
    [InlineData("stable-promoter", "{\"servers\":[]}", "servers []: must be an object")]
    [InlineData("reconcile", "{\"changes\":{\"Promotions\":[\"\"]}}",
        "changes.Promotions[0] \"\": must be a non-empty server id")]
    [InlineData(
        "reconcile", "{\"state\":{\"Servers\":{\"a\":{\"Server\":{\"ID\":\"b\"}}}}}",
        "state.Servers.a.Server.ID \"b\": must be the id that it is listed under")]
    [InlineData("next-state", "{\"RaftConfig\":{\"Servers\":[]}}", "Now: must be given")]
    [InlineData(
        "prune-dead-servers", "{\"cleanup_dead_servers\":\"yes\"}", "cleanup_dead_servers \"yes\": must be true or false")]
    [InlineData(
        "prune-dead-servers", "{\"raft_servers\":[{\"ID\":\"a\",\"Suffrage\":3}]}",
        "raft_servers[0].Suffrage 3: must be 0 (voter), 1 (nonvoter) or 2 (staging)")]
    [InlineData(
        "prune-dead-servers", "{\"raft_servers\":[{\"ID\":\"a\",\"Suffrage\":\"Votes\"}]}",
        "raft_servers[0].Suffrage \"Votes\": must be voter, nonvoter, non-voter or staging")]
    public async Task An_invalid_input_line_is_reported_in_one_line(string table, string line, string problem)
    {
        (string output, string error) = await AskAsync(1, table, line);

        Assert.Equal($"line 1: {problem}", EvaluateCases.ErrorOf(output));
        Assert.Equal($"error: line 1: {problem}\n", error);
    }

    [Theory]
    [InlineData("autopilot evaluate", "error: --table: must be given; the tables are ")]
    [InlineData("autopilot evaluate --table prune", "error: --table \"prune\": must be one of ")]
    public async Task Without_a_table_the_tables_are_listed(string command, string beginning)
    {
        Assert.Equal(
            beginning + "next-state, stable-promoter, reconcile, policy, prune-dead-servers, failure-tolerance, voter-order, "
                + "is-healthy",
            await InProcess.FailAsync(_directory.Path, null, command.Split(' ')));
    }

    [Fact]
    public async Task Help_shows_an_example()
    {
        (string output, _) = await InProcess.EndAsync(0, _directory.Path, null, "autopilot", "evaluate", "--help");

        Assert.Contains(
            "echo '{\"voters\":5,\"healthy_voters\":4}' | raftsim autopilot evaluate --table failure-tolerance\n"
            + "  {\"failure_tolerance\":1,\"quorum\":3}\n",
            output,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task Lines_after_a_bad_one_are_answered()
    {
        const string Good = "{\"voters\":3,\"healthy_voters\":3}";
        (string output, string error) = await AskAsync(
            1, "failure-tolerance", $"{Good}\n\n  \r\n{{\"voters\":-1}}\n{Good}\nnone\n{Good}\n");

        const string Answer = "{\"failure_tolerance\":1,\"quorum\":2}";
        string[] responses = output.Split('\n');
        Assert.Equal([Answer, Answer, Answer, ""], [responses[0], responses[2], responses[4], responses[5]]);
        string[] errors = [EvaluateCases.ErrorOf(responses[1]), EvaluateCases.ErrorOf(responses[3])];
        Assert.Equal("line 4: voters -1: must be a whole number from 0 to 2147483647", errors[0]);
        Assert.StartsWith("line 6: \"none\": must be JSON: ", errors[1], StringComparison.Ordinal);
        Assert.Equal(string.Concat(errors.Select(one => $"error: {one}\n")), error);
    }

    [Fact]
    public async Task Inputs_may_come_from_a_file()
    {
        await File.WriteAllTextAsync(Path.Combine(_directory.Path, "inputs"), "{\"voters\":1,\"healthy_voters\":1}");
        string[] command = ["autopilot", "evaluate", "--table", "failure-tolerance", "--input"];
        (string output, _) = await InProcess.EndAsync(0, _directory.Path, null, [.. command, "inputs"]);

        Assert.Equal("{\"failure_tolerance\":0,\"quorum\":1}\n", output);
        Assert.StartsWith(
            "error: --input \"others\": cannot be read: ",
            await InProcess.FailAsync(_directory.Path, null, [.. command, "others"]),
            StringComparison.Ordinal);
    }

    // A caller that waits for an answer before the next question gets it.
    [Fact]
    public async Task Every_answer_is_flushed_before_the_next_line_is_read()
    {
        await using FlushCounter output = new();
        using RepeatingReader input = new("{\"voters\":3,\"healthy_voters\":3}", 2_000, output);
        await InProcess.EndAsync(
            0, _directory.Path, terminal => terminal with { In = input, Out = output },
            "autopilot", "evaluate", "--table", "failure-tolerance");

        Assert.Equal(2_000, output.Flushes);
        Assert.Equal(2_000, output.ToString().Count(c => c == '\n'));
    }

    [Theory]
    [InlineData("2026-04-17T15:00:00Z", "2026-04-17T15:00:00Z")]
    [InlineData("2026-04-17T15:00:00.000000001Z", "2026-04-17T15:00:00.000000001Z")]
    [InlineData("2026-04-17T15:00:00.1234567899Z", "2026-04-17T15:00:00.123456789Z")]
    [InlineData("2026-04-17T15:00:00.500+01:30", "2026-04-17T13:30:00.5Z")]
    [InlineData("2026-04-17T15:00:00-12:00", "2026-04-18T03:00:00Z")]
    [InlineData("1969-12-31T23:59:59.999999999Z", "1969-12-31T23:59:59.999999999Z")]
    [InlineData("1677-09-21T00:12:43.145224193Z", "1677-09-21T00:12:43.145224193Z")]
    [InlineData("2262-04-11T23:47:16.854775807Z", "2262-04-11T23:47:16.854775807Z")]
    [InlineData("0001-01-01T00:00:00Z", "0001-01-01T00:00:00Z")]
    [InlineData("0001-01-01T01:00:00+01:00", "0001-01-01T00:00:00Z")]
    public async Task Timestamps_are_kept_to_the_nanosecond(string given, string written)
    {
        (string output, _) = await AskAsync(0, "next-state", State($"\"{given}\"", "0"));

        Assert.Contains($"\"StableSince\":\"{written}\"", output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("")]
    [InlineData("2026-04-17")]
    [InlineData("2026-04-17T15:00:00")]
    [InlineData("2026-04-17T15:00:00.Z")]
    [InlineData("2026-04-17T15:00:00.5")]
    [InlineData("2026-04-17T15:00:00,5Z")]
    [InlineData("2026-04-17T15:00:00z")]
    [InlineData("2026-04-17T15:00:00+24:00")]
    [InlineData("2026-04-17T15:00:00+01:00Z")]
    [InlineData("2020-02-30T15:00:00Z")]
    [InlineData("2026-04-17T24:00:00Z")]
    [InlineData("0001-01-01T00:00:00.1Z")]
    [InlineData("0001-01-01T00:00:00+01:00")]
    [InlineData("1677-09-21T00:12:43.145224192Z")]
    [InlineData("2262-04-11T23:47:16.854775808Z")]
    public async Task An_invalid_timestamp_is_refused(string given)
    {
        (_, string error) = await AskAsync(1, "next-state", State($"\"{given}\"", "0"));

        Assert.StartsWith($"error: line 1: Now \"{given}\": must be an RFC 3339 time", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("9223372036854775807", "9223372036854775807")]
    [InlineData("\"1m0.000000001s\"", "60000000001")]
    [InlineData("\"never\"", "-1")]
    [InlineData("null", "0")]
    public async Task Durations_are_numbers_or_text(string given, string written)
    {
        (string output, _) = await AskAsync(0, "next-state", State("\"2026-04-17T15:00:00Z\"", given));

        Assert.Contains(
            $"\"Stats\":{{\"LastContact\":{written},\"LastTerm\":18446744073709551615,\"LastIndex\":0}}",
            output,
            StringComparison.Ordinal);
    }

    // Missing tags are distinguished from an empty list of tags, as in Go.
    [Theory]
    [InlineData("null")]
    [InlineData("{}")]
    [InlineData("{\"build\":\"2.4.1\",\"id\":\"é\"}")]
    public async Task Tags_are_preserved(string tags)
    {
        string line = "{\"Now\":\"2026-04-17T15:00:00Z\",\"RaftConfig\":{\"Servers\":[{\"ID\":\"a\"}]},"
            + $"\"KnownServers\":{{\"a\":{{\"Meta\":{tags}}}}}}}";
        (string output, _) = await AskAsync(0, "next-state", line);

        Assert.Contains($"\"Meta\":{tags},", output, StringComparison.Ordinal);
    }

    // Missing settings have Nomad's defaults. A silence of 200 ms is healthy, and one nanosecond more is not.
    [Theory]
    [InlineData("", "200ms", "true")]
    [InlineData("", "200.000001ms", "false")]
    [InlineData("\"config\":{\"MaxTrailingLogs\":0},", "200ms", "true")]
    [InlineData("\"config\":{\"LastContactThreshold\":\"1s\"},", "1s", "true")]
    [InlineData("\"config\":{\"LastContactThreshold\":\"1s\"},\"config_override\":{\"LastContactThreshold\":0},", "1s", "false")]
    public async Task Omitted_settings_have_the_defaults_of_Nomad(string config, string contact, string healthy)
    {
        string line = $"{{{config}\"node_status\":\"alive\",\"leader_last_term\":1,\"leader_last_index\":9,"
            + $"\"stats\":{{\"LastContact\":\"{contact}\",\"LastTerm\":1,\"LastIndex\":9}}}}";
        (string output, _) = await AskAsync(0, "is-healthy", line);

        Assert.Equal($"{{\"healthy\":{healthy}}}\n", output);
    }

    [Fact]
    public async Task The_reason_why_a_round_cannot_be_planned_is_printed_with_the_answer()
    {
        (string output, string error) = await AskAsync(0, "reconcile", "{\"state\":null}");

        Assert.Equal("{\"calls\":[],\"error\":\"non-nil\"}\n", output);
        Assert.Equal("note: line 1: cannot reconcile: the autopilot state has no leader yet\n", error);
    }

    // A call that fails according to the input ends the round with its error (raft-autopilot: any Raft error ends
    // the round).
    [Theory]
    [InlineData("\"full\"", 1, "\"full\"")]
    [InlineData("[{\"op\":\"AddVoter\",\"fails_with\":\"full\"}]", 2, "\"full\"")]
    [InlineData("[{\"id\":\"d\",\"fails_with\":\"full\"}]", 2, "\"full\"")]
    [InlineData("[{\"op\":\"AddVoter\",\"id\":\"e\",\"fails_with\":\"full\"}]", 3, "\"full\"")]
    [InlineData("[{\"op\":\"DemoteVoter\",\"id\":\"e\",\"fails_with\":\"full\"}]", 4, "null")]
    public async Task A_call_that_fails_ends_the_round(string failures, int failing, string error)
    {
        string[] states = ["leader", "voter", "voter", "non-voter", "non-voter"];
        string servers = string.Join(',', "abcde".Select((id, i) =>
            $"\"{id}\":{{\"Server\":{{\"Address\":\"1:{i + 1}\"}},\"State\":\"{states[i]}\","
            + $"\"Health\":{{\"Healthy\":{(i == 2 ? "false" : "true")}}}}}"));
        string line = $"{{\"fails_with\":{failures},\"changes\":{{\"Promotions\":[\"d\",\"e\"],\"Demotions\":[\"c\"]}},"
            + $"\"state\":{{\"Leader\":\"a\",\"Voters\":[\"a\",\"b\",\"c\"],\"Servers\":{{{servers}}}}}}}";
        (string output, _) = await AskAsync(0, "reconcile", line);

        string[] calls =
        [
            "\"op\":\"DemoteVoter\",\"id\":\"c\"",
            "\"op\":\"AddVoter\",\"id\":\"d\",\"address\":\"1:4\"",
            "\"op\":\"AddVoter\",\"id\":\"e\",\"address\":\"1:5\"",
        ];
        IEnumerable<string> made = calls.Take(failing).Select((call, i) =>
            i + 1 == failing ? $"{{{call},\"fails_with\":\"full\"}}" : $"{{{call}}}");
        Assert.Equal($"{{\"calls\":[{string.Join(',', made)}],\"error\":{error}}}\n", output);
    }

    // A Raft error ends the removals. Requests to the membership layer come first and cannot end the round.
    [Theory]
    [InlineData("\"full\"", "", ",\"fails_with\":\"full\"", ",\"error\":\"full\"")]
    [InlineData("[{\"id\":\"c\",\"fails_with\":\"lost\"}]", ",\"fails_with\":\"lost\"", "", "")]
    public async Task A_Raft_error_aborts_the_removals(string failures, string ofFailed, string ofStale, string error)
    {
        string line = $"{{\"fails_with\":{failures},\"raft_servers\":[{{\"ID\":\"a\",\"Suffrage\":\"voter\"}},"
            + "{\"ID\":\"b\",\"Suffrage\":\"nonvoter\"},{\"ID\":\"c\",\"Suffrage\":\"nonvoter\"}],"
            + "\"known_servers\":{\"a\":{\"NodeStatus\":\"alive\"},\"c\":{\"Name\":\"n-c\",\"NodeStatus\":\"failed\"}}}";
        (string output, _) = await AskAsync(0, "prune-dead-servers", line);

        Assert.Equal(
            "{\"categories\":{\"StaleNonVoters\":[\"b\"],\"StaleVoters\":[],\"FailedNonVoters\":[\"c\"],\"FailedVoters\":[]},"
            + $"\"calls\":[{{\"op\":\"RemoveFailedServer\",\"id\":\"c\",\"name\":\"n-c\"{ofFailed}}},"
            + $"{{\"op\":\"RemoveServer\",\"id\":\"b\"{ofStale}}}]{error}}}\n",
            output);
    }

    [Theory]
    [InlineData("", "\"gone\"")]
    [InlineData("\"reconciliation_enabled\":false,", "null")]
    [InlineData("\"config\":{\"CleanupDeadServers\":false},", "null")]
    public async Task A_Raft_configuration_that_cannot_be_read_is_an_error(string settings, string error)
    {
        (string output, _) = await AskAsync(0, "prune-dead-servers", $"{{{settings}\"raft_configuration_error\":\"gone\"}}");

        Assert.Equal($"{{\"calls\":[],\"error\":{error}}}\n", output);
    }

    private static string State(string now, string contact) =>
        $"{{\"Now\":{now},\"RaftConfig\":{{\"Servers\":[{{\"ID\":\"a\",\"Suffrage\":0}}]}},\"FetchedStats\":"
        + $"{{\"a\":{{\"LastContact\":{contact},\"LastTerm\":18446744073709551615}}}}}}";

    private Task<(string Out, string Error)> AskAsync(int exit, string table, string lines) => InProcess.EndAsync(
        exit, _directory.Path, terminal => terminal with { In = new StringReader(lines) },
        "autopilot", "evaluate", "--table", table);

    private sealed class FlushCounter : StringWriter
    {
        public int Flushes { get; private set; }

        public override Task FlushAsync()
        {
            Flushes++;
            return Task.CompletedTask;
        }
    }

    // Sends the same question repeatedly, and checks each time that all earlier ones have been answered.
    private sealed class RepeatingReader(string question, int count, FlushCounter responses) : TextReader
    {
        private readonly string _line = question + '\n';
        private int _read;

        public override int Read()
        {
            (int asked, int column) = Math.DivRem(_read++, _line.Length);
            Assert.Equal(asked, responses.Flushes);
            return asked < count ? _line[column] : -1;
        }
    }
}
