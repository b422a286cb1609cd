using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.Time.Testing;
using RaftSim.Cli.Processes;
using RaftSim.Integration.Tests.Hosting;
using static RaftSim.Integration.Tests.Cli.ScriptedServer;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests that <c>var lock</c> runs its command only while it holds the lock.</summary>
[TestGroup(TestGroup.Bursty)]
public sealed class VarLockTests : IDisposable
{
    // Prints the ids of a shell that ignores SIGTERM, and of a process whose parent has ended and which left the session.
    private const string Stubborn = "trap '' TERM; (setsid sh -c 'echo orphan $$; exec sleep 600' &); echo shell $$; sleep 600";

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    // Without an answer, the command is stopped at 80% of the TTL. That counts from the sending of the last renewal,
    // not from its answer.
    [Fact]
    public async Task The_command_is_stopped_before_the_lock_can_expire()
    {
        FakeTimeProvider time = new();
        TaskCompletionSource unanswered = new();
        int renewals = 0;
        await using ScriptedServer server = await StartAsync(request =>
        {
            switch (Is(request, "renew") ? ++renewals : 0)
            {
                case 1:
                    time.Advance(TimeSpan.FromSeconds(11));
                    break;
                case > 1:
                    unanswered.TrySetResult();
                    return null;
            }

            return Success;
        });
        await using InProcess run = InProcess.StartWith(
            _directory.Path, terminal => terminal with { Time = time },
            "var", "lock", server.Option, "-ttl=50s", "a", ShellLines.Forever);

        await unanswered.Task.DefaultTimeout();
        time.Advance(TimeSpan.FromSeconds(29));

        Assert.Equal(1, await run.EndAsync());
        Assert.Equal(
            "Lock error: the command was stopped, because the cluster has not renewed the lock of \"a\" in time\n",
            run.Error.Text);
    }

    [FactOn(Systems.Linux)]
    public async Task A_lost_lock_ends_all_processes_of_the_command()
    {
        TaskCompletionSource lost = new();
        await using ScriptedServer server = await StartAsync(
            request => Is(request, "renew") && lost.Task.IsCompleted ? "409 variable doesn't hold a lock" : Success);
        await using ChildServer run = ChildServer.Start(_directory.Path, "var", "lock", server.Option, "-ttl=6s", "a", Stubborn);
        string[] ids = [(await run.Out.WaitForAsync(" ")).Split(' ')[1], (await run.Out.WaitForAsync(" ")).Split(' ')[1]];

        lost.SetResult();

        Assert.Equal(1, await run.EndAsync());
        Assert.DoesNotContain(ids, static id => Directory.Exists($"/proc/{id}"));
        await run.Error.WaitForAsync("the command was stopped, because");
    }

    [Fact]
    public async Task The_command_ends_when_its_holder_is_killed()
    {
        await using ScriptedServer server = await StartAsync(_ => Success);
        await using ChildServer run = ChildServer.Start(
            _directory.Path, "var", "lock", server.Option, "-ttl=1h", "a", $"echo ready&& {ShellLines.Forever}");
        await run.Out.WaitForAsync("ready");

        // This also waits for the end of the output, which the command holds open.
        await run.KillAsync();

        Assert.DoesNotContain(server.Requests, static request => Is(request, "release"));
    }

    [FactOn(Systems.Unix)]
    [Vetted]
    public async Task No_background_process_runs_when_the_lock_is_released()
    {
        await using ScriptedServer server = await StartAsync(request => Is(request, "release") ? null : Success);
        await using ChildServer run = ChildServer.Start(
            _directory.Path, "var", "lock", server.Option, "-ttl=1h", "a", "(sleep 600 & echo worker $!); exit 3");
        int worker = int.Parse((await run.Out.WaitForAsync("worker")).Split(' ')[1], CultureInfo.InvariantCulture);

        await Wait.UntilAsync(() => server.Requests.Any(static request => Is(request, "release")));

        Assert.Throws<ArgumentException>(() => Process.GetProcessById(worker));
    }

    // Outside Linux, only the guard finds such a process.
    [FactOn(Systems.Unix)]
    public async Task The_guard_kills_the_descendants_of_a_command_that_has_exited()
    {
        using ShellGuard guard = new();
        using Process command =
            guard.Start(new("sh", ["-c", "sleep 600 &"]) { RedirectStandardOutput = true, UseShellExecute = false });
        await command.WaitForExitAsync().DefaultTimeout();

        guard.OnCommandExited();
        guard.KillDescendants();

        // The descendant holds the output open.
        Assert.Empty(await command.StandardOutput.ReadToEndAsync().DefaultTimeout());
    }

    // The reader of a process substitution ends like this, just after the command.
    [FactOn(Systems.Linux)]
    public async Task A_background_process_may_finish_and_the_exit_code_stays()
    {
        await using ScriptedServer server = await StartAsync(_ => Success);
        await using ChildServer run = ChildServer.Start(
            _directory.Path, "var", "lock", server.Option, "-ttl=1h", "a",
            "(trap '' TERM; while kill -0 $$ 2> /dev/null; do :; done; : > finished) & exit 3");

        Assert.Equal(3, await run.EndAsync());
        Assert.True(File.Exists(Path.Combine(_directory.Path, "finished")));
    }

    [FactOn(Systems.Linux)]
    public async Task A_signal_goes_to_the_command()
    {
        string done = Path.Combine(_directory.Path, "done");
        bool wasDone = false;
        await using ScriptedServer server = await StartAsync(request =>
        {
            wasDone = Is(request, "release") && File.Exists(done);
            return Success;
        });
        const string Worker = "trap 'sleep 0.2; touch done; exit' TERM; echo ready; while :; do sleep 0.1; done";
        await using ChildServer run = ChildServer.Start(
            _directory.Path, "var", "lock", server.Option, "-ttl=1h", "-shell=false", "a", "sh", "-c",
            $"trap 'exit 7' TERM; ({Worker}) & wait");
        await run.Out.WaitForAsync("ready");

        Assert.Equal(7, await run.TerminateAsync());
        Assert.True(wasDone);
    }

    [Fact]
    public async Task A_repeated_request_has_the_same_id()
    {
        await using ScriptedServer server = await StartAsync(
            "404 variable not found", "500 outcome unknown", "404 variable not found", Success, Success, Success);

        await InProcess.EndAsync(3, _directory.Path, null, "var", "lock", server.Option, "-ttl=1h", "a", "exit", "3");

        Assert.Equal(server.Requests[1], server.Requests[3]);
        Assert.True(Is(server.Requests[^1], "release"));
    }

    [Fact]
    public async Task A_retry_carries_the_items_that_were_written_meanwhile()
    {
        await using ScriptedServer server = await StartAsync(
            """200 {"Path":"a","ModifyIndex":5,"Items":{"k":"old"}}""", "500 No cluster leader",
            """200 {"Path":"a","ModifyIndex":6,"Items":{"k":"new"}}""", Success, Success, Success);

        await InProcess.EndAsync(3, _directory.Path, null, "var", "lock", server.Option, "-ttl=1h", "a", "exit", "3");

        Assert.Matches("lock-acquire&keep-items .*\"k\":\"new\"", server.Requests[3]);
    }

    [Fact]
    public async Task A_token_that_may_only_write_runs_the_command()
    {
        await using ScriptedServer server = await StartAsync(
            request => request.StartsWith("GET", StringComparison.Ordinal) ? "403 Permission denied" : Success);

        (_, string error) =
            await InProcess.EndAsync(3, _directory.Path, null, "var", "lock", server.Option, "-ttl=1h", "a", "exit 3");

        Assert.StartsWith("warning: the token may not read \"a\"", error, StringComparison.Ordinal);
    }

    // On Nomad, a plain write with an id would lock the variable for ever.
    [Fact]
    public async Task A_variable_with_items_is_locked_only_by_lock_acquire()
    {
        await using ScriptedServer server = await StartAsync(
            """200 {"Path":"a","ModifyIndex":5,"Items":{"k":"old"}}""", Success, Success, Success);

        await InProcess.EndAsync(3, _directory.Path, null, "var", "lock", server.Option, "-ttl=1h", "a", "exit 3");

        Assert.Matches("lock-acquire&keep-items .*\"k\":\"old\"", server.Requests[1]);
        AssertEach(server.Requests[1..], static request => Assert.True(Is(request, "")));
    }

    // Nomad takes the namespace of a read and of a renewal only from the query string.
    [Theory]
    [InlineData("prod", "", "-verbose", "prod")]
    [InlineData("prod", "env", "-verbose", "prod")]
    [InlineData("prod", "env", "-namespace=flag", "flag")]
    [InlineData("", "env", "-verbose", "env")]
    public async Task All_requests_have_one_namespace(string inFile, string inEnvironment, string option, string expected)
    {
        await File.WriteAllTextAsync(Path.Combine(_directory.Path, "a.hcl"), $"path = \"a\"\nnamespace = \"{inFile}\"");
        await using ScriptedServer server = await StartAsync(_ => Success);

        await using InProcess run = InProcess.StartWith(
            _directory.Path, new Dictionary<string, string> { ["NOMAD_NAMESPACE"] = inEnvironment },
            "var", "lock", server.Option, "-ttl=1h", option, "@a.hcl", "exit 3");

        Assert.Equal(3, await run.EndAsync());
        AssertEach(server.Requests, request => Assert.Contains($"namespace={expected} ", request, StringComparison.Ordinal));
    }

    private static bool Is(string request, string operation) => request.Contains("?lock-" + operation, StringComparison.Ordinal);
}
