using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using RaftSim.Http;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using static RaftSim.Integration.Tests.Http.Access.GuardedApi;

namespace RaftSim.Integration.Tests.Http.Access;

/// <summary>Tests what a restore does to tokens, through each interface. RestoredTokenScriptTests has the rule's cases.</summary>
public sealed class RestoredTokenTests
{
    private const string Snapshot = "/v1/operator/snapshot";

    [Theory]
    [ClassData(typeof(DefaultEngine))]
    public async Task A_deleted_token_stays_deleted_and_the_command_lists_the_dropped_ones(string engine)
    {
        using TempDirectory directory = new();
        await using LocalCluster cluster = await TestBed.StartAsync(configure: TestBed.KeepDeadServers, engine: engine);
        LocalServer follower = (await cluster.StabilizeAsync()).Others[0];
        await using GuardedApi api = await OfAsync(follower);
        await using WebApplication port = await TestWeb.ServeAsync(
            follower, static web => web.Services.Configure<OperatorApiOptions>(static options => options.Access.Enabled = true));
        Assert.Equal(200, (await api.BootstrapAsync()).Status);
        (_, string kept) = await api.NewTokenAsync();
        await SnapshotCommandAsync("save", Manager);
        string caller = TextOf(await api.PutAsync("token", new { Type = "management" }), "SecretID");
        (string newer, string newerSecret) = await api.NewTokenAsync(name: "intruder");
        await api.SendAsync("DELETE", "token/" + TextOf(await api.GetAsync("token/self"), "AccessorID"));

        (string output, string report) = await SnapshotCommandAsync("restore", caller);

        Assert.Equal("Snapshot Restored\n", output);
        Assert.Matches($"cannot return them.*\n  Accessor ID +Name +Type +Policies\n  {newer}  intruder  client  ops\n$", report);
        Reply[] replies = await Task.WhenAll(
            ((string[])[Manager, newerSecret, kept, caller]).Select(secret => api.GetAsync("token/self", secret)));
        Assert.Equal([403, 403, 200, 200], replies.Select(static reply => reply.Status));
        Assert.Equal("ACL bootstrap already done", (await api.BootstrapAsync()).Text);

        Task<(string Out, string Error)> SnapshotCommandAsync(string verb, string token) => InProcess.EndAsync(
            0, directory.Path, null, "operator", "snapshot", verb, "-address", port.Urls.Single(), "-token", token, "a.snap");
    }

    [Fact]
    [Vetted]
    public async Task The_response_and_the_library_report_the_dropped_tokens()
    {
        await using ServerHost server = await TestBed.StartSingleAsync(new SumMachine());
        await using GuardedApi api = await OfAsync(server);
        await api.BootstrapAsync();
        byte[] archive = (await api.GetAsync(Snapshot)).Bytes;
        (string first, _) = await api.NewTokenAsync(name: "first");
        Reply caller = await api.PutAsync("token", new { Type = "management" });

        Reply restored = await api.SendAsync(HttpMethod.Put, Snapshot, TextOf(caller, "SecretID"), new ByteArrayContent(archive));
        await api.SendAsync("DELETE", "token/" + TextOf(caller, "AccessorID"));
        (string second, _) = await api.NewTokenAsync();

        Assert.Equal(
            $$"""{"DroppedTokens":[{"AccessorID":"{{first}}","Name":"first","Type":"client","Policies":["ops"]}]}""",
            restored.Text);
        Assert.Equal([second], await new RaftClient(server).RestoreAsync(new MemoryStream(archive)).DefaultTimeout());
    }

    [Fact]
    [Vetted]
    public async Task A_token_that_is_deleted_during_its_upload_restores_nothing()
    {
        await using GuardedApi api = await SingleAsync();
        byte[] archive = (await api.GetAsync(Snapshot)).Bytes;
        Reply leaked = await api.PutAsync("token", new { Type = "management" });
        (_, string newer) = await api.NewTokenAsync();
        PausedUpload upload = new(archive, () => api.SendAsync("DELETE", "token/" + TextOf(leaked, "AccessorID")));

        Reply refused = await api.SendAsync(HttpMethod.Put, Snapshot, TextOf(leaked, "SecretID"), upload);

        Assert.Equal((403, 200), (refused.Status, (await api.GetAsync("token/self", newer)).Status));
    }

    // The padding exceeds the buffer of the test server, so the upload pauses only when the server has begun to read it.
    private sealed class PausedUpload(byte[] archive, Func<Task> pause) : HttpContent
    {
        protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context)
        {
            await stream.WriteAsync(archive);
            await stream.WriteAsync(new byte[1 << 20]);
            await pause();
        }

        protected override bool TryComputeLength(out long length)
        {
            length = 0;
            return false;
        }
    }
}
