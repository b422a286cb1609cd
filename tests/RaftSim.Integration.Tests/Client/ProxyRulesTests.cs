using System.Net;
using RaftSim.Client;

namespace RaftSim.Integration.Tests.Client;

/// <summary>Tests that a URL gets the proxy that Go's <c>http.ProxyFromEnvironment</c> gives it.</summary>
[Deterministic]
[TestGroup(TestGroup.CpuBound)]
public sealed class ProxyRulesTests
{
    private static readonly Uri _plain = new("http://example.test:4646");
    private static readonly Uri _secure = new("https://example.test:4646");

    [Theory]
    [InlineData("ALL_PROXY=a;all_proxy=b", null, null)]
    [InlineData("HTTP_PROXY=a", "a", null)]
    [InlineData("HTTPS_PROXY=a", null, "a")]
    [InlineData("http_proxy=a;https_proxy=b", "a", "b")]
    [InlineData("HTTP_PROXY=a;http_proxy=b;HTTPS_PROXY=c;https_proxy=d", "a", "c")]
    [InlineData("HTTP_PROXY=;http_proxy=b", "b", null)]
    [InlineData("HTTP_PROXY=a;HTTPS_PROXY=b;no_proxy=*", null, null)]
    [InlineData("HTTP_PROXY=a;NO_PROXY=other.test;no_proxy=*", "a", null)]
    [InlineData("HTTP_PROXY=a;NO_PROXY=;no_proxy=*", null, null)]
    public void Each_scheme_has_its_variable_and_upper_case_comes_first(string environment, string? http, string? https)
    {
        ProxyRules rules = RulesOf(environment.Split(';'));

        Assert.Equal((http, https), (rules.GetProxy(_plain)?.Host, rules.GetProxy(_secure)?.Host));
    }

    [Theory]
    [InlineData("proxy", "http://proxy:80")]
    [InlineData("proxy:3128", "http://proxy:3128")]
    [InlineData("ann:secret@192.0.2.1:3128", "http://192.0.2.1:3128")]
    [InlineData("[2001:db8::1]:3128", "http://[2001:db8::1]:3128")]
    [InlineData("HTTPS://proxy/path", "https://proxy:443")]
    [InlineData("socks5h://proxy", "socks5://proxy:1080")]
    public void A_proxy_is_a_URL_or_a_host(string value, string expected)
    {
        Uri? proxy = RulesOf($"HTTP_PROXY={value}").GetProxy(_plain);

        Assert.Equal((new Uri(expected), ""), (proxy, proxy?.UserInfo));
    }

    [Theory]
    [InlineData("ann:p%40ss@proxy", "ann:p@ss", "bob:other")]
    [InlineData("proxy", null, "bob:other")]
    public void Each_variable_has_its_own_credentials_for_the_same_proxy(string value, string? http, string https)
    {
        ProxyRules rules = RulesOf($"HTTP_PROXY={value}", "HTTPS_PROXY=bob:other@proxy");

        Assert.Equal((http, https), (CredentialsFor(_plain), CredentialsFor(_secure)));

        string? CredentialsFor(Uri url) =>
            rules.GetCredential(rules.GetProxy(url)!, "Basic") is NetworkCredential one ? $"{one.UserName}:{one.Password}" : null;
    }

    [Theory]
    [InlineData("http_proxy=ftp://proxy", "http_proxy: must be a URL such as http://proxy:3128")]
    [InlineData("HTTP_PROXY=ann:se/cret@proxy", "HTTP_PROXY: must be a URL such as http://proxy:3128")]
    [InlineData("HTTP_PROXY=a;REQUEST_METHOD=GET", "HTTP_PROXY: must not be set in a CGI program, which has REQUEST_METHOD")]
    public void An_unusable_proxy_is_a_problem_only_where_it_applies(string environment, string problem)
    {
        ProxyRules rules = RulesOf(["HTTPS_PROXY=b", .. environment.Split(';')]);

        Assert.Equal(problem, rules.ProblemFor(_plain));
        Assert.Null(rules.GetProxy(_plain));
        Assert.Null(rules.ProblemFor(_secure));
        Assert.Null(rules.ProblemFor(new("http://localhost")));
    }

    [Theory]
    [InlineData("localhost", "")]
    [InlineData("a.localhost.", "")]
    [InlineData("127.8.0.2", "")]
    [InlineData("[::1]", "")]
    [InlineData("[::ffff:127.0.0.2]", "")]
    [InlineData("0.0.0.0", "")]
    [InlineData("[::]", "")]
    [InlineData("a.example.test", "other, * ")]
    [InlineData("192.0.2.7", "*")]
    [InlineData("example.test", "EXAMPLE.test")]
    [InlineData("a.b.example.test", "example.test")]
    [InlineData("a.example.test", ".example.test")]
    [InlineData("a.example.test", ",other , *.example.test:4646")]
    [InlineData("example.test", "example.test:4646")]
    [InlineData("xn--bcher-kva.test", "bücher.test")]
    [InlineData("bücher.test", "xn--bcher-kva.test")]
    [InlineData("192.0.2.7", "192.0.2.7")]
    [InlineData("192.0.2.7", "192.0.2.7:4646")]
    [InlineData("192.0.2.7", "192.0.2.1/24")]
    [InlineData("[::ffff:192.0.2.7]", "192.0.2.0/24")]
    [InlineData("[2001:db8::1]", "2001:DB8:0::1")]
    [InlineData("[2001:db8::1]", "[2001:db8::1]:4646")]
    [InlineData("[2001:db8::1]", "2001:db8::/32")]
    [InlineData("[fe80::1%251]", "fe80::/10")]
    public void This_machine_and_excluded_hosts_are_reached_directly(string host, string excluded) =>
        Assert.True(RulesOf("HTTP_PROXY=proxy", $"NO_PROXY={excluded}").IsBypassed(new($"http://{host}:4646")));

    [Theory]
    [InlineData("localhost.test", "")]
    [InlineData("example.test", ".example.test,*.example.test")]
    [InlineData("example.test", "ample.test,*ample.test,a.example.test")]
    [InlineData("example.test", "example.test:80,*:4646,:4646,.,*.")]
    [InlineData("example.test", "other example.test,http://example.test,0.0.0.0/0")]
    [InlineData("example.test.", "example.test")]
    [InlineData("192.0.2.7", "192.0.2.7:80,192.0.3.0/24,192.0.2.0/33,::/0")]
    [InlineData("192.0.2.7", "2.7,.7,192.0.2.*,192.0.519,0300.0.2.7,192.0.512/24")]
    [InlineData("[2001:db8::1]", "[2001:db8::1]:80,[2001:db8::1],2001:db8::1:4646")]
    public void Other_hosts_are_reached_through_the_proxy(string host, string excluded) =>
        Assert.False(RulesOf("HTTP_PROXY=proxy", $"NO_PROXY={excluded}").IsBypassed(new($"http://{host}:4646")));

    [Fact]
    public void A_URL_without_a_port_has_that_of_its_scheme()
    {
        ProxyRules rules = RulesOf("HTTP_PROXY=proxy", "HTTPS_PROXY=proxy", "NO_PROXY=example.test:443");

        Assert.True(rules.IsBypassed(new("https://example.test")));
        Assert.False(rules.IsBypassed(new("http://example.test")));
    }

    [Fact]
    public void Any_values_give_a_decision_or_a_problem() => new Fuzz(BytesPerByte: 2_000, FixedBytes: 100_000).Texts(
        ["ann:p%40ss@proxy:3128|a.test,*.bücher.test:80", "socks5h://[2001:db8::1]|10.0.0.0/8,[fd00::1]:80,192.0.2.1"],
        static text =>
        {
            string[] values = text.Split('|');
            ProxyRules rules = RulesOf($"HTTP_PROXY={values[0]}", $"NO_PROXY={values[^1]}");
            _ = rules.IsBypassed(new("http://192.0.2.7"));
            _ = rules.GetProxy(_plain) is { } proxy ? rules.GetCredential(proxy, "Basic") : null;
            return rules.ProblemFor(_plain);
        });

    private static ProxyRules RulesOf(params string[] environment) => new(name =>
        environment.Select(static line => line.Split('=', 2)).SingleOrDefault(pair => pair[0] == name)?[1]);
}
