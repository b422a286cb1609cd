using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Http;

/// <summary>
/// Handles the reads of one path. Reads with equivalent parameters are coalesced by a <see cref="SharedRead{T}"/>.
/// </summary>
/// <typeparam name="TReply">The type of the server's reply if it succeeds.</typeparam>
/// <param name="createRequest">Creates the request to the server. The argument is whether a stale read is allowed.</param>
/// <param name="toResponse">Creates the response. The second argument is whether its JSON is indented.</param>
internal sealed class SharedReads<TReply>(Func<bool, ServerRequest> createRequest, Func<TReply, bool, ApiResult> toResponse)
    where TReply : ServerReply
{
    private readonly SharedRead<ApiResult> _plain = Create(createRequest(false), toResponse, isPretty: false);
    private readonly SharedRead<ApiResult> _pretty = Create(createRequest(false), toResponse, isPretty: true);
    private readonly SharedRead<ApiResult> _stalePlain = Create(createRequest(true), toResponse, isPretty: false);
    private readonly SharedRead<ApiResult> _stalePretty = Create(createRequest(true), toResponse, isPretty: true);

    /// <summary>Validates the parameters, checks the client's permissions, and queries the server.</summary>
    public Task<ApiResult> ReadAsync(ApiRequest request)
    {
        if (!ReadOptions.TryRead(request.Query, out bool isStale, out string error))
        {
            return ApiPipeline.BadRequest(error);
        }

        if (ApiPipeline.Rejection(request) is { } rejection)
        {
            return Task.FromResult(rejection);
        }

        SharedRead<ApiResult> read = (isStale, request.IsPretty) switch
        {
            (false, false) => _plain,
            (false, true) => _pretty,
            (true, false) => _stalePlain,
            (true, true) => _stalePretty,
        };
        return read.ReadAsync(request.Server, request.Context.RequestAborted);
    }

    private static SharedRead<ApiResult> Create(ServerRequest request, Func<TReply, bool, ApiResult> toResponse, bool isPretty)
    {
        return new(SendAsync, TimeProvider.System);

        async Task<ApiResult> SendAsync(IOperator server, CancellationToken cancellation)
        {
            ServerReply reply = await server.RequestAsync(request, cancellation).ConfigureAwait(false);
            return ApiPipeline.ToResponse<TReply>(request, reply, result => toResponse(result, isPretty));
        }
    }
}
