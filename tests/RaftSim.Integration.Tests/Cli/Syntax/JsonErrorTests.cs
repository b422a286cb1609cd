using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests how errors in user-written JSON files are reported.</summary>
[Deterministic]
public sealed class JsonErrorTests
{
    [Theory]
    [InlineData(
        "{\"Tokens\":[\n{\"ExpirationTime\":\"2040-01-02 03:04\"}]}",
        "$.Tokens[0].ExpirationTime has a value of the wrong type or format; times are written as "
            + "2030-01-02T03:04:05Z. Line 2, column 37.")]
    [InlineData("```json\n{}", "'`' is an invalid start of a value. Line 1, column 1.")]
    public async Task An_error_in_the_access_file_is_reported_with_its_position(string text, string cause)
    {
        using TempDirectory directory = new();
        await File.WriteAllTextAsync(Path.Combine(directory.Path, "a.json"), text);
        Assert.Equal(
            $"error: --acl-file a.json: {cause}",
            await InProcess.FailAsync(
                directory.Path,
                null,
                "server --name s1 --ephemeral --http 127.0.0.1:0 --rpc 127.0.0.1:0 --acl-file a.json".Split(' ')));
    }
}
