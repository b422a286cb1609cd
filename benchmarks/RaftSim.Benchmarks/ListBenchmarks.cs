using BenchmarkDotNet.Attributes;
using RaftSim.Http.Access;
using RaftSim.Http.Go;
using RaftSim.Variables;

namespace RaftSim.Benchmarks;

/// <summary>Measures the list filter, and pages of variables and tokens, at a usual size and at ten times that.</summary>
[Iterations(warmup: 5, measured: 5)]
[IterationTime(200)]
public class ListBenchmarks
{
    private const int RuleCount = 300;
    private const int PageSize = 20;

    private readonly ListRule[] _globs = RulesOf(static rule => $"*/other-{rule}/*");
    private readonly ListRule[] _prefixes = RulesOf(static rule => $"team-9/service-{rule}/*");
    private readonly GoQuery _tokenPage = GoQuery.Parse(new($"?per_page={PageSize}&reverse=true"));
    private VariableTable _table = VariableTable.Empty;
    private AccessState _access = AccessState.None;

    [Params(2_500, 25_000)]
    public int Entries { get; set; }

    [GlobalSetup(Targets = [nameof(PlainList), nameof(EmptyPage), nameof(VariablePage)])]
    public void CreateVariables() => _table = Enumerable.Range(0, Entries)
        .Select(static number => $"team-{number % 10}/service-{number % 997}/setting-{number}")
        .Aggregate(VariableTable.Empty, static (table, path) => table.With(path, Variable.ForPath(path)));

    [GlobalSetup(Target = nameof(TokensPage))]
    public void CreateTokens() => _access = Enumerable.Range(1, Entries).Aggregate(AccessState.None, static (state, number) =>
    {
        byte[] hash = AccessSettings.HashOf($"secret {number}");
        byte[] token = AclRecordCodec.Serialize(new StoredToken(hash, "", true, [], false, default, null));
        LogIndex index = new((ulong)number);
        return state.With(new($"{AclRecordCodec.TokenPrefix}{new Guid(hash[..16])}", token, index, index), 0);
    });

    [Benchmark(Description = "all variables as JSON, no rules", Baseline = true)]
    public int PlainList() => VariableJson.Serializer.ToBytes(new FoundVariables([.. _table.List("", "")], 0)).Length;

    [Benchmark(Description = "empty page, 300 rules like */x/*")]
    public int EmptyPage() => _table.List("", "", _globs).Take(PageSize).Count();

    [Benchmark(Description = "page of 20 variables, 300 rules like x/*")]
    public int VariablePage() => _table.List("", "", _prefixes).Take(PageSize).Count();

    [Benchmark(Description = "page of 20 tokens")]
    public int TokensPage() => TokenPage.Of(_access, _tokenPage).Tokens.Count;

    private static ListRule[] RulesOf(Func<int, string> pattern) =>
        [.. Enumerable.Range(0, RuleCount).Select(rule => new ListRule(pattern(rule), IsShown: true))];
}
