using System.Text;
using System.Text.Json;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Http;

/// <summary>Tests that Nomad and RaftSim refuse each other's archives, although both have the same structure.</summary>
public sealed class ForeignArchiveTests
{
    private const string Path = "/v1/operator/snapshot";
    private const string OfNomad = "it is a Nomad archive, which RaftSim cannot restore";

    // As Nomad 1.11.3 writes it. Its state begins with an empty map of MessagePack.
    private static readonly byte[] _nomadMeta = Encoding.ASCII.GetBytes(
        """{"Version":1,"ID":"2-11-1798270000000","Index":11,"Term":2,"Peers":"ka4xMjcuMC4wLjE6NDY0Nw==","Configuration":"""
        + """{"Servers":[{"Suffrage":0,"ID":"n1","Address":"127.0.0.1:4647"}]},"ConfigurationIndex":1,"Size":3}""" + "\n");

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_archive_of_Nomad_is_refused_as_such(bool isStateFirst)
    {
        byte[] archive = Archives.Of(_nomadMeta, [0x80, 0x02, 0x80], isStateFirst);
        FakeOperator cluster = new();
        await using ApiServer api = await ApiServer.StartAsync(cluster);
        Assert.Equal((500, $"failed to restore from snapshot: {OfNomad}"), await api.RestoreAsync(archive));
        Assert.DoesNotContain(cluster.Requests, request => request is RestoreSnapshotRequest);

        using TempDirectory directory = new();
        await File.WriteAllBytesAsync(System.IO.Path.Combine(directory.Path, "a.snap"), archive);
        Assert.Equal(
            $"Error inspecting snapshot: {OfNomad}",
            await InProcess.FailAsync(directory.Path, null, "operator", "snapshot", "inspect", "a.snap"));
    }

    // A new archive has a text where Nomad needs an object, and still has the version that earlier releases restore.
    [Fact]
    public async Task A_new_archive_cannot_be_decoded_by_Nomad()
    {
        await using ApiServer api = await ApiServer.StartAsync(new FakeOperator());
        using JsonDocument meta = JsonDocument.Parse(Archives.FilesOf((await api.SendAsync("GET", Path)).Bytes)["meta.json"]);
        Assert.Equal(JsonValueKind.String, meta.RootElement.GetProperty("Configuration").ValueKind);
        Assert.Equal(1, meta.RootElement.GetProperty("Version").GetInt32());
        Assert.Equal(2, meta.RootElement.GetProperty("Format").GetInt32());
    }

    [Theory]
    [InlineData(2, 200, "")]
    [InlineData(3, 500, "failed to restore from snapshot: it has format 3, but this program supports 1 to 2")]
    public async Task Only_known_formats_are_restored(int format, int status, string text)
    {
        await using ApiServer api = await ApiServer.StartAsync(new FakeOperator());
        Dictionary<string, byte[]> files = Archives.FilesOf((await api.SendAsync("GET", Path)).Bytes);
        string meta = Encoding.UTF8.GetString(files["meta.json"])
            .Replace("\"Format\":2", $"\"Format\":{format}", StringComparison.Ordinal);
        byte[] archive = Archives.Of(Encoding.UTF8.GetBytes(meta), files["state.bin"], isStateFirst: true);
        Assert.Equal((status, text), await api.RestoreAsync(archive));
    }
}
