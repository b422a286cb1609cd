using System.Text;
using RaftSim.Http;
using RaftSim.Http.Access;
using RaftSim.Http.Access.Policies;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Http.Access;

/// <summary>Tests how policies and the bodies of requests for tokens and policies are read.</summary>
[Deterministic]
[TestGroup(TestGroup.CpuBound)]
public sealed class PolicyParserTests
{
    // What Nomad 1.11.3 answered to each policy, in which ¶ is a line break: 400, or the rights of a token that has it.
    // r, w: operator read and write; s: save a snapshot; n: node read; a, A: agent read and write; -: none.
    // After a question mark, Nomad has ignored an unknown name. Only a stored policy has those rights here.
    private const string Verdicts = """
        r   operator { policy = "read" }
        rws operator { policy = "write" }
        -   operator { policy = "deny" capabilities = ["snapshot-save"] }
        -   operator { policy = "scale" }
        400 operator { policy = "list" }
        400 operator { policy = "READ" }
        400 operator { policy = read }
        400 operator { policy = ["read"] }
        rws operator { policy = "read" policy = "write" }
        r   operator { policy = "\x72e\141\u0064" }
        400 operator { policy = "re\ad" }
        400 operator { policy = "re\qd" }
        400 operator { policy: "read" }
        400 operator { policy = "read"; }
        r   operator { policy = "read", }
        ?-  operator { polcy = "write" }
        -   operator {}
        r   Operator { Policy = "read" }
        r   "operator" = { "policy" = "read" }
        400 operator = [{ policy = "read" }]
        400 operator = "read"
        400 operator { policy = "read" } operator { policy = "write" }
        400 operator { policy = "read" } OPERATOR {}
        400 operator "x" { policy = "write" }
        -   operator { capabilities = ["license-read", "keyring-rotate", "keyring-read", "keyring-delete"] }
        s   operator { capabilities = ["snapshot-save",] }
        400 operator { capabilities = ["snapshot-save" "deny"] }
        -   operator { capabilities = ["snapshot-save"] capabilities = ["deny"] }
        rws operator { policy = "write" capabilities = ["deny"] }
        400 operator { capabilities = "snapshot-save" }
        400 operator { capabilities = ["save"] }
        ?r  operator { policy = "read" a = 1 b = -2.5e3 c = true d = [1, [2], {e = 0x1F}] f "g" { h = "${"i"}" } }
        ?r  operator { policy = "read" note = <<-END¶  "a text"¶  END¶}
        400 operator { policy = <<END¶read¶END¶}
        r   # a comment¶operator { /* b */ policy = "read" } // c
        400 operator { policy = "read" } /* open
        400 operator { policy = "read"
        400 operator { policy = "read" } }
        400 # only a comment
        naA node { policy = "read" }, agent { policy = "write" }
        400 node {}
        400 agent { capabilities = ["x"] }
        ?a  agent { policy = "read" capabilities = 5 }
        -   quota { policy = "read" } plugin { policy = "list" } sentinel { capabilities = ["sentinel-read"] }
        400 quota { policy = "list" }
        400 plugin { policy = "scale" }
        400 dynamic_host_volume { policy = "read" }
        400 job { policy = "read" }
        r   namespace default { policy = "read" } operator { policy = "read" }
        400 namespace "default" { policy = "raed" }
        -   namespace "a" { policy = "scale" } namespace "a" {} namespace "b-*" { capabilities = ["submit-job", "plan-job"] }
        -   Namespace "a" {} namespace "b" {}
        400 namespace "a" {} Namespace "b" {}
        400 namespace { policy = "read" }
        400 namespace { default { policy = "read" } }
        400 namespace "a" "b" { policy = "read" }
        400 namespace "a_b" { policy = "read" }
        400 namespace "" { policy = "read" }
        400 namespace true { policy = "read" }
        400 namespace "a" { capabilities = ["submit-jobs"] }
        -   namespace "a" { variables { path "x/*" { capabilities = ["read"] } path y { capabilities = ["destroy"] } } }
        -   namespace "a" { variables path "x" { capabilities = ["list"] } }
        400 namespace "a" { variables {} }
        400 namespace "a" { variables { path { capabilities = ["read"] } } }
        400 namespace "a" { variables { path "/x" { capabilities = ["read"] } } }
        400 namespace "a" { variables { path "x" { capabilities = ["delete"] } } }
        -   node_pool "a_b" { capabilities = ["delete"] } host_volume "*" { policy = "write" }
        400 host_volume "a" { capabilities = ["mount"] }
        r   {"operator": {"policy": "read"}}
        r   {"operator": [{"policy": "read"}]}
        rwsn {"Operator": {"Policy": "write",}, "node": {"policy": "read"},}
        400 {"operator": [{"policy": "read"}, {"policy": "write"}]}
        400 {"operator": {"policy": "read"}, "operator": {"policy": "read"}}
        400 {"operator": {"x": {"policy": "write"}}}
        s   {"operator": {"policy": null, "capabilities": ["snapshot-save"]}}
        400 {"operator": {"capabilities": [null]}}
        400 {"operator": null}
        400 {"operator": []}
        400 {"operator": {"policy": "read"} /* no */ }
        400 {operator: {"policy": "read"}}
        400 {}
        a   {"namespace": {"a": {"policy": "read"}, "b": {"capabilities": ["read-job"]}}, "agent": {"policy": "read"}}
        -   {"namespace": [{"a": {"policy": "read"}}, {"b": {"policy": "read"}}]}
        400 {"namespace": [{"a": [{"policy": "read"}]}]}
        -   {"namespace": {"a": {"policy": "read", "variables": {"path": {"x": {"capabilities": ["read"]}}}}}}
        400 {"namespace": {"a": {"variables": {"path": {"x": {"capabilities": ["read"]}}}}}}
        -   {"namespace": {"a": {"policy": "read", "variables": [{"path": [{"x": {"capabilities": ["read"]}}]}]}}}
        400 {"namespace": {"a": {"policy": "read", "variables": [{"path": [{"x": [{"capabilities": ["read"]}]}]}]}}}
        """;

    // Reading a policy may allocate 200 times its size.
    private const int BytesPerByte = 200;

    private static readonly (char Letter, AclPermissions Right)[] _letters =
    [
        ('r', AclPermissions.OperatorRead), ('w', AclPermissions.OperatorWrite), ('s', AclPermissions.SnapshotSave),
        ('n', AclPermissions.NodeRead), ('a', AclPermissions.AgentRead), ('A', AclPermissions.AgentWrite),
    ];

    private static IEnumerable<(string Verdict, string Text)> Cases =>
        Rows.Select(static one => one.Verdict is ['?', ..] ? ("400", one.Text) : one);

    private static IEnumerable<(string Verdict, string Text)> Rows =>
        Verdicts.Split('\n').Select(static line => (line[..4].Trim(), line[4..].Trim().Replace('¶', '\n')));

    private static string[] Valid => [.. Cases.Where(static one => one.Verdict is not "400").Select(static one => one.Text)];

    [Theory]
    [InlineData("\n")]
    [InlineData("\r\n")]
    public void Policies_have_the_same_meaning_as_in_Nomad(string lineBreak) => AssertEach(Cases, one =>
    {
        string text = one.Text.ReplaceLineEndings(lineBreak);
        Assert.Equal(one.Verdict, Refusal(() => PolicyParser.Read(text)) is null ? LettersOf(PolicyParser.Read(text)) : "400");
    });

    [Fact]
    public void A_stored_policy_with_an_unknown_name_has_the_same_meaning_as_in_Nomad() => AssertEach(
        Rows.Where(static one => one.Verdict is ['?', ..]),
        one => Assert.Equal(one.Verdict[1..], LettersOf(new StoredPolicy("", "", one.Text).ReadRules())));

    // Release 0.12.0 reads Text with the same parser.
    [Fact]
    public void A_policy_is_stored_as_its_text() => AssertEach(Valid, text =>
    {
        StoredPolicy policy = Stored(AclRecordCodec.Serialize(StoredPolicy.Of("", text, null)));
        Assert.Equal(text, policy.Text);
        Assert.Equal(PolicyParser.Read(text), policy.ReadRules());
    });

    // ACL records keep their meaning, including those of version 0.1 that would be refused today.
    [Theory]
    [InlineData("""{"Description":"","Rules":"operator \u0022x\u0022 { policy = \u0022write\u0022 }"}""", "rws")]
    [InlineData("""{"Description":"","Rules":"node { policy = \"read\" }; node { policy = \"deny\" }"}""", "-")]
    [InlineData("""{"Description":"","Rules":"operator { Policy = \"deny\" capabilities = \"snapshot-save\" }"}""", "s")]
    [InlineData("""{"Description":"","Rules":"agent { policy = \"read\" }","Text":"Agent { Policy = \"read\" }"}""", "a")]
    [InlineData("""{"Description":"","Rules":"","Text":"Agent { Policy = \"read\" } # \rnode { policy = \"read\" }"}""", "a")]
    public void Stored_policies_keep_their_meaning(string record, string rights) =>
        Assert.Equal(rights, LettersOf(Stored(Encoding.UTF8.GetBytes(record)).ReadRules()));

    [Fact]
    public void The_settings_accept_the_policies_that_Nomad_accepts() => AssertEach(Cases, one =>
    {
        AccessSettings settings = SettingsWith(one.Text);
        Assert.Equal(one.Verdict, settings.Problems is [] ? LettersOf(settings.Policies["p"]) : "400");
    });

    // Release 0.12.0 ignored these grants. Each row also has the two ways out: without the grant, and with it.
    [Theory]
    [InlineData("policy = 'read' Capabilities = ['snapshot-save']", "SnapshotSave",
        "policy = 'read'", "policy = 'read' capabilities = ['snapshot-save']")]
    [InlineData("capabilities = ['snapshot-save'] capabilities = []", "SnapshotSave",
        "capabilities = []", "capabilities = ['snapshot-save']")]
    [InlineData("policy = 'read' Policy = 'write'", "OperatorWrite", "policy = 'read'", "policy = 'write'")]
    public void A_policy_in_the_settings_that_would_gain_a_permission_is_refused(
        string body, string gained, string deleted, string confirmed)
    {
        string problem = Assert.Single(WithOperator(body).Problems);

        Assert.StartsWith("policy \"p\": an attribute that is repeated or has a capital", problem, StringComparison.Ordinal);
        Assert.Contains(gained, problem, StringComparison.Ordinal);
        Assert.False(WithOperator(deleted).Policies["p"].Effective.HasFlag(Enum.Parse<AclPermissions>(gained)));
        Assert.True(WithOperator(confirmed).Policies["p"].Effective.HasFlag(Enum.Parse<AclPermissions>(gained)));

        static AccessSettings WithOperator(string body) => SettingsWith($"operator {{ {body.Replace('\'', '"')} }}");
    }

    [Theory]
    [InlineData("\uFEFFoperator {}", "line 1: expected a name, found U+FEFF")]
    [InlineData("operator {}\n# a\rnode { policy = \"deny\" }", "line 2: expected a comment that ends with a line feed")]
    [InlineData("o\0p\0", "save it as UTF-8")]
    [InlineData("operator {\n policy = “read” }", "line 2: expected a value, such as a string in double quotes, found U+201C")]
    [InlineData("operator \"x\" {}", "operator must have no name, but has \"x\"")]
    [InlineData("namespace a { policy = \"raed\" }", "namespace: policy \"raed\" must be read, write or deny")]
    [InlineData("{\"node\":\n{\"policy\" \"read\"}}", "line 2, column 11: expected JSON")]
    public void A_refusal_names_its_cause(string text, string cause) =>
        Assert.Contains(cause, Refusal(() => PolicyParser.Read(text)), StringComparison.Ordinal);

    // Whatever a policy is, it is stored or refused in one line, within a bound of memory.
    [Fact]
    public void No_policy_breaks_the_parser() => new Fuzz(BytesPerByte, FixedBytes: 32 << 10) { Count = 10_000 }.Texts(
        Valid, text => Refusal(() => StoredPolicy.Of("", text, null).ReadRules()));

    // The same holds for the densest and the deepest texts, which mutations rarely reach.
    [Theory]
    [InlineData("operator{", "a{}", "}")]
    [InlineData("operator{a=[", "1,", "]}")]
    [InlineData("operator{a=[", "[],", "]}")]
    [InlineData("", "namespace a{}", "")]
    [InlineData("operator{", "a{", "")]
    [InlineData("operator{a=", "[", "")]
    [InlineData("operator{a=<<A\n", "\n", "")]
    [InlineData("{\"operator\":{\"a\":[", "{},", "]}}")]
    [InlineData("{\"a\":{\"a\":{\"a\":{\"a\":{\"a\":{\"a\":{\"a\":{\"a\":{", "\"\":{},", "}}}}}}}}}")]
    [InlineData("{", "\"a\":{", "")]
    public void Dense_and_deep_policies_stay_within_the_bound(string start, string repeated, string end)
    {
        string text = start + string.Concat(Enumerable.Repeat(repeated, 50_000)) + end;
        long before = GC.GetAllocatedBytesForCurrentThread();
        Refusal(() => StoredPolicy.Of("", text, null));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, (long)BytesPerByte * text.Length);
    }

    // The same holds for the bodies of requests.
    [Fact]
    public void No_body_breaks_its_reader()
    {
        DateTimeOffset now = DateTimeOffset.UnixEpoch;
        Check(
            json => AclRecordCodec.Serialize(TokenRequest.Read(json).ToToken(null, "secret", now)),
            """{"Name":"a\u00e4","Type":"client","Policies":["a","b"],"Roles":[],"Global":true,"ExpirationTTL":"1h30m"}""",
            """{"AccessorID":"x","Type":"management","ExpirationTime":"2030-01-01T00:00:00.5+01:00","ExpirationTTL":1000}""");
        Check(
            json => AclRecordCodec.Serialize(PolicyRequest.Read(json).ToPolicy()),
            """{"Name":"a","Description":"b","Rules":"node { policy = \"read\" }","JobACL":{"Namespace":"c","JobID":"d"}}""");

        static void Check(Action<RawJson> read, params string[] samples) => new Fuzz(BytesPerByte, FixedBytes: 32 << 10).Bytes(
            [.. samples.Select(Encoding.UTF8.GetBytes)],
            body => RawJson.TryFind(body, out RawJson json, out string error) ? Refusal(() => read(json)) : error);
    }

    private static AccessSettings SettingsWith(string policy) => new(new() { Policies = { ["p"] = policy } });

    private static StoredPolicy Stored(byte[] value) =>
        AclRecordCodec.Read<StoredPolicy>(new ClusterRecord("p", value, default, default), "").Value;

    private static string LettersOf(PolicyRules rules) =>
        string.Concat(_letters.Where(one => rules.Effective.HasFlag(one.Right)).Select(static one => one.Letter)).PadLeft(1, '-');

    private static string? Refusal(Action read)
    {
        try
        {
            read();
            return null;
        }
        catch (FormatException e)
        {
            return e.Message;
        }
    }
}
