using System.Text;
using Microsoft.AspNetCore.Http;
using RaftSim.Http;
using RaftSim.Http.Go;
using RaftSim.Http.Bodies;

namespace RaftSim.Integration.Tests.Http;

/// <summary>Gives mutated input to the readers of Go's formats.</summary>
[Deterministic]
[TestGroup(TestGroup.CpuBound)]
public sealed class GoFuzzTests
{
    private static readonly string[] _bodies =
    [
        """{"CleanupDeadServers":true,"LastContactThreshold":"200ms","MaxTrailingLogs":250,"ServerStabilizationTime":"1m1.5s"}""",
        """ { "minquorum" : 3, "ModifyIndex": null, "\u004daxTrailingLogs": 0, "CleanupDeadServers": false } [1.5e-3, {}]""",
    ];

    // Any body gives settings or one line, with at most 200 bytes of memory for each byte.
    [Fact]
    public void Any_body_gives_settings_or_a_one_line_error()
    {
        Fuzz fuzz = new(BytesPerByte: 200, FixedBytes: 16 << 10);
        fuzz.Texts(_bodies, text => Decode(Encoding.UTF8.GetBytes(text)));
        fuzz.Bytes([.. _bodies.Select(Encoding.UTF8.GetBytes)], Decode);

        static string? Decode(byte[] body) =>
            AutopilotConfigurationPayload.TryDecode(body, out _, out string error) ? null : ErrorText.OneLine(error);
    }

    // Any query gives parameters or one line, with at most 200 bytes of memory for each character.
    [Fact]
    public void Any_query_gives_parameters_or_a_one_line_error() => new Fuzz(BytesPerByte: 200, FixedBytes: 16 << 10).Texts(
        [
            "stale=true&per_page=20&wait=1m30s&index=7&pretty&address=127.0.0.1:4647",
            "address=%5B::1%5D:4647&region=a+b&x;y=%zz",
            "address=s1.example:4647",
            "id=e349749b-3303-3ddf-959c-000000000002&stale",
        ],
        static text =>
        {
            GoQuery query = GoQuery.Parse(new QueryString("?" + text));
            return ReadOptions.TryRead(query, out _, out string error) && TransferTarget.TryRead(query, out _, out error)
                ? null
                : ErrorText.OneLine(error);
        });
}
