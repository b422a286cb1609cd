using System.Text.RegularExpressions;

namespace RaftSim.Integration.Tests.Http.Ui;

/// <summary>The files of the page.</summary>
public sealed partial class PageFileTests
{
    [Fact]
    public async Task Every_file_that_the_page_names_is_served()
    {
        await using ApiServer api = await ApiServer.StartAsync(new FakeOperator());
        Queue<string> names = new(["", "good.svg", "warn.svg", "bad.svg", "old.svg"]);
        HashSet<string> seen = new(names);
        while (names.TryDequeue(out string? name))
        {
            Reply file = await api.SendAsync("GET", "/ui/" + name);
            Assert.True(file.Status == 200, $"{name}: {file.Status}");
            string type = Path.GetExtension(name) switch
            {
                ".js" => "text/javascript; charset=utf-8",
                ".css" => "text/css; charset=utf-8",
                ".svg" => "image/svg+xml",
                _ => "text/html; charset=utf-8",
            };
            Assert.Equal(type, file.ContentType);
            Assert.Equal("nosniff", file.Header("X-Content-Type-Options"));
            Assert.StartsWith("default-src 'none'; ", file.Header("Content-Security-Policy"), StringComparison.Ordinal);
            Assert.DoesNotContain("unsafe", file.Header("Content-Security-Policy"), StringComparison.Ordinal);

            // Keeps the token from following a redirect to another origin.
            Assert.Contains("connect-src 'self';", file.Header("Content-Security-Policy"), StringComparison.Ordinal);
            foreach (Match used in UsedFile().Matches(file.Text))
            {
                if (seen.Add(used.Groups[1].Value))
                {
                    names.Enqueue(used.Groups[1].Value);
                }
            }
        }

        Assert.True(seen.Count > 10, string.Join(' ', seen));
    }

    // No text of a server can become markup, and no other host is asked for anything.
    [Fact]
    public async Task The_scripts_never_interpret_text_as_markup()
    {
        await using ApiServer api = await ApiServer.StartAsync(new FakeOperator());
        MatchCollection used = UsedFile().Matches((await api.SendAsync("GET", "/ui/")).Text);
        string[] scripts = [.. used.Select(file => file.Groups[1].Value).Where(name => Path.GetExtension(name) is ".js")];
        Assert.True(scripts.Length > 10, string.Join(' ', scripts));
        foreach (string name in NonEmpty(scripts))
        {
            string text = (await api.SendAsync("GET", "/ui/" + name)).Text;
            Assert.DoesNotMatch("innerHTML|outerHTML|insertAdjacentHTML|document\\.write|eval\\(", text);
            Assert.DoesNotMatch("https?://(?!www.w3.org/)[a-z]", text);
        }
    }

    [Fact]
    public async Task The_address_without_a_slash_leads_to_the_page()
    {
        await using ApiServer api = await ApiServer.StartAsync(new FakeOperator());
        Reply reply = await api.SendAsync("GET", "/ui?x=1");
        Assert.Equal((307, "ui/?x=1"), (reply.Status, reply.Header("Location")));
        Assert.Equal(404, (await api.SendAsync("GET", "/ui/nothing.js")).Status);
    }

    [Fact]
    public async Task Files_are_guarded_like_the_API()
    {
        await using ApiServer api = await ApiServer.StartAsync(new FakeOperator(), options => options.Access.Enabled = true);
        Assert.Equal(200, (await api.SendAsync("GET", "/ui/", null, ("User-Agent", "Mozilla/5.0"))).Status);
        Assert.Equal(403, (await api.SendAsync("GET", "/ui/main.js", null, ("Sec-Fetch-Site", "cross-site"))).Status);
    }

    [GeneratedRegex("(?:href=\"|src=\"|from \"\\./)([a-z]+\\.[a-z]+)\"")]
    private static partial Regex UsedFile();
}
