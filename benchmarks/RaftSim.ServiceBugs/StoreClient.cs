using Polly;
using Polly.Timeout;
using RaftSim.Runtime;

namespace RaftSim.ServiceBugs;

/// <summary>The client code of the <see cref="Store"/>: a total timeout, retries, and a timeout for each attempt.</summary>
internal sealed class StoreClient
{
    private readonly Bug _bug;
    private readonly IRaftClient<Store> _store;
    private readonly IClientSession<Store> _session;
    private readonly ResiliencePipeline _pipeline;

    public StoreClient(Bug bug, IRaftClient<Store> store, IClientSession<Store> session, TimeProvider time)
    {
        _bug = bug;
        _store = store;
        _session = session;
        _pipeline = new ResiliencePipelineBuilder { TimeProvider = time }
            .AddTimeout(TimeSpan.FromMilliseconds(1_500))
            .AddRetry(new()
            {
                Delay = TimeSpan.FromMilliseconds(100),
                ShouldHandle = new PredicateBuilder().Handle<Exception>(MayRetry),
            })
            .AddTimeout(TimeSpan.FromMilliseconds(700))
            .Build();
    }

    /// <summary>Returns whether an exception tells the application that its command was not applied.</summary>
    public static bool IsNotApplied(Bug bug, Exception failure) => failure is RaftRequestException request
        && (request.IsTransient || request.Error == RaftRequestError.Refused || bug == Bug.UnknownAsFailure);

    public Task<string> QueryAsync(StoreQuery query) =>
        _bug == Bug.StaleRead && query is Get ? _store.QueryStaleAsync(query) : _store.QueryAsync(query);

    public async Task<string> ApplyAsync(StoreCommand command) =>
        await _pipeline.ExecuteAsync(async token => await AttemptAsync(command, token));

    private bool MayRetry(Exception failure) => failure switch
    {
        RaftRequestException { Error: RaftRequestError.OutcomeUnknown } => _bug == Bug.BlindRetry,
        RaftRequestException request => request.IsTransient,
        TimeoutRejectedException => _bug == Bug.RetryAfterTimeout,
        _ => false,
    };

    private Task<string> AttemptAsync(StoreCommand command, CancellationToken token) => command switch
    {
        Create create when _bug == Bug.CheckThenAct => CheckThenPutAsync(create, token),
        Put put when _bug == Bug.RetryAfterCheck => PutUntilVisibleAsync(put, token),
        Increment => _session.ApplyAsync(command, token),
        _ => _store.ApplyAsync(command, token),
    };

    private async Task<string> CheckThenPutAsync(Create create, CancellationToken token)
    {
        string value = await _store.QueryAsync(new Get(create.Key), token);
        return value.Length > 0 ? "exists" : await _store.ApplyAsync(new Put(create.Key, create.Value), token);
    }

    // The first attempt may still be applied after the check, and after later commands.
    private async Task<string> PutUntilVisibleAsync(Put put, CancellationToken token)
    {
        try
        {
            return await _store.ApplyAsync(put, token);
        }
        catch (RaftRequestException e) when (e.Error == RaftRequestError.OutcomeUnknown)
        {
            string value = await _store.QueryAsync(new Get(put.Key), token);
            return value == put.Value ? "ok" : await _store.ApplyAsync(put, token);
        }
    }
}
