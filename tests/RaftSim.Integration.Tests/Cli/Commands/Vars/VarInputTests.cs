using System.Text;
using RaftSim.Cli;
using RaftSim.Cli.Commands.Vars;
using RaftSim.Client;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests what the <c>var</c> commands make of arguments, files and the standard input.</summary>
[TestGroup(TestGroup.CpuBound)]
public sealed class VarInputTests : IDisposable
{
    private const string Hcl = "# note\npath = \"a\"\nmodify_index = 7\nitems {\n  k = \"é\"\n  t = <<-E\n   x\n  E\n}\n";

    private readonly TempDirectory _directory = new();

    public VarInputTests()
    {
        File.WriteAllText(Path.Combine(_directory.Path, "a.hcl"), Hcl);
        File.WriteAllText(Path.Combine(_directory.Path, "WIDE.HCL"), Hcl.ReplaceLineEndings("\r\n"), Encoding.Unicode);
        File.WriteAllText(Path.Combine(_directory.Path, "cr.hcl"), Hcl.ReplaceLineEndings("\r"));
        File.WriteAllText(Path.Combine(_directory.Path, "separator.hcl"), "items { k = \"a\u2028b\" }");
        File.WriteAllText(Path.Combine(_directory.Path, "latin.hcl"), Hcl, Encoding.Latin1);
        File.WriteAllBytes(Path.Combine(_directory.Path, "marked.hcl"), [.. "\uFEFF"u8, .. Encoding.Latin1.GetBytes(Hcl)]);
        File.WriteAllText(Path.Combine(_directory.Path, "a.txt"), Hcl, Encoding.UTF8);
        File.WriteAllText(Path.Combine(_directory.Path, "a.json"), """{"path":"a","Items":{"k":"v"}}""", Encoding.UTF8);
        File.WriteAllText(Path.Combine(_directory.Path, "value"), "x\r\n", Encoding.UTF8);
        File.WriteAllBytes(Path.Combine(_directory.Path, "large"), new byte[2 << 20]);
    }

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("/a/ k=v=w e= at=\\@x", "a?cas=0", "k=v=w at=@x")]
    [InlineData("a k=@value -force i=-", "a", "k=\ufeffx\r\n i={\"Items\":{\"s\":\"t\"}}")]
    [InlineData("-check-index 3 a -", "a?cas=3", "s=t")]
    [InlineData("@a.hcl t= n=1", "a?cas=7", "k=é n=1")]
    [InlineData("b @WIDE.HCL", "b?cas=0", "k=é t= x\n")]
    [InlineData("b @cr.hcl n=1", "b?cas=0", "k=é t= x\n n=1")]
    [InlineData("b @separator.hcl", "b?cas=0", "k=a\u2028b")]
    [InlineData("-in=hcl a @a.txt t=", "a?cas=7", "k=é")]
    [InlineData("-force true @a.json", "true", "k=v")]
    public async Task Arguments_become_a_request(string arguments, string target, string items)
    {
        await using ScriptedServer server = await ScriptedServer.StartAsync(ScriptedServer.Success);
        using StringReader input = new("""{"Items":{"s":"t"}}""");

        await InProcess.EndAsync(
            0, _directory.Path, terminal => terminal with { In = input }, ["var", "put", server.Option, .. arguments.Split(' ')]);

        string[] request = Assert.Single(server.Requests).Split(' ', 3);
        Assert.Equal("/v1/var/" + target, request[1]);
        Assert.Equal(
            items, string.Join(' ', VarInput.Parse(request[2], isHcl: false).Items!.Select(one => $"{one.Key}={one.Value}")));
    }

    [Theory]
    [InlineData("put a", "variable \"a\": must have an item")]
    [InlineData("put a k", "\"k\": must be KEY=VALUE")]
    [InlineData("put a k=1 k=2", "item \"k\": must be given only once")]
    [InlineData("put a k=- l=-", "can be read only once")]
    [InlineData("put a k=@none", "file none: Could not find")]
    [InlineData("put a k=@WIDE.HCL", "@WIDE.HCL: must be text in UTF-8")]
    [InlineData("put @latin.hcl", "@latin.hcl: must be text in UTF-8")]
    [InlineData("put @marked.hcl", "@marked.hcl: must be text in UTF-8")]
    [InlineData("put a k=@large", "@large: is too large")]
    [InlineData("put @a.txt", "@a.txt: must end with .hcl or .json")]
    [InlineData("put -in json @a.txt", "@a.txt: line 1, column 1: expected JSON")]
    [InlineData("put - k=v", "the specification has no path")]
    [InlineData("put -check-index -1 a k=v", "-check-index \"-1\": must be a whole number")]
    [InlineData("put -froce a k=v", "did you mean \"--force\"?")]
    [InlineData("get a/../b", "path \"a/../b\": must be 1 to 128")]
    [InlineData("get -out xml a", "-out \"xml\": must be table, json, hcl or none")]
    [InlineData("get -out go-template -template x a", "templates are not supported")]
    [InlineData("list -filter x", "filters are not supported")]
    [InlineData("purge -namespace * a", "only var list takes the wildcard")]
    [InlineData("lock -ttl 15 a true", "-ttl \"15\": must be a positive duration")]
    [InlineData("lock a @a.hcl", "needs a command")]
    public async Task Invalid_input_is_refused_before_any_request(string command, string expected)
    {
        await using ScriptedServer server = await ScriptedServer.StartAsync(ScriptedServer.Success);
        string[] words = command.Split(' ');

        string line = await InProcess.FailAsync(_directory.Path, null, ["var", words[0], server.Option, .. words[1..]]);

        Assert.Contains(expected, line, StringComparison.Ordinal);
        Assert.Empty(server.Requests);
    }

    [Theory]
    [InlineData("var lock -h")]
    [InlineData("server force-leave --help")]
    public async Task Help_needs_no_arguments(string command) => Assert.Contains(
        "Usage: ", (await InProcess.EndAsync(0, _directory.Path, null, command.Split(' '))).Out, StringComparison.Ordinal);

    [Theory]
    [InlineData(true, Hcl, "items = { \"a b\" = \"\\xc3\\xa9\\U0001F600\\101 ${ \"\\n\" } \\x24{\", \"true\" = 1 }")]
    [InlineData(false, """{"Path":"a","Items":{"k":"${\"\u0000\u2028","":"\ud83d\ude00"}}""", """{"Lock":{"TTL":"15s"}}""")]
    public void Any_specification_is_read_or_refused(bool isHcl, string first, string second) =>
        new Fuzz(BytesPerByte: 1_000, FixedBytes: 2 << 20) { Count = 1_500, ErrorLengthMax = 1_500 }.Texts(
            [first, second], text =>
        {
            VarData read;
            try
            {
                // Text from a file has no half of a surrogate pair.
                read = VarInput.Parse(Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text)), isHcl);
            }
            catch (FormatException e)
            {
                return CommandLine.FormatError(e.Message);
            }

            Assert.Equal(Items(read), Items(VarInput.Parse(VarFormatter.Hcl(read), isHcl: true)));
            Assert.Equal(Items(read), Items(VarInput.Parse(VarFormatter.Json(read, "  "), isHcl: false)));
            return null;
        });

    [Theory]
    [InlineData("""{"Path":"a","modify_index":7}""", "\"modify_index\".*\"ModifyIndex\"")]
    [InlineData("""{"Path":"a","Lock":{"Delay":"1s"}}""", "\"Delay\".*\"LockDelay\"")]
    public void A_specification_in_JSON_has_no_unknown_field(string json, string error) =>
        Assert.Matches(error, Assert.Throws<FormatException>(() => VarInput.Parse(json, isHcl: false)).Message);

    [Fact]
    public void Escapes_are_read_exactly() => Assert.Equal(
        "é😀A\n${\\n}", VarInput.Parse("""items { k = "\xc3\251\U0001F600\u0041\n${\n}" }""", isHcl: true).Items!["k"]);

    private static (string, string)[] Items(VarData variable) =>
    [
        .. (variable.Items?.ToArray() ?? []).OrderBy(static item => item.Key, StringComparer.Ordinal)
            .Select(static item => (item.Key, item.Value ?? "")),
    ];
}
