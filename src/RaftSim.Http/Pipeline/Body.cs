using Microsoft.AspNetCore.Http;

namespace RaftSim.Http;

/// <summary>The part of a request's body that was read.</summary>
/// <param name="Bytes">The body, or its beginning if it is longer than the limit.</param>
/// <param name="BytesMax">The limit. More bytes than this mean that the body was longer.</param>
/// <param name="ReadError">Status and reason if the body could not be read, or <see langword="null"/> if it could.</param>
internal readonly record struct Body(ReadOnlyMemory<byte> Bytes, int BytesMax, (int Status, string Reason)? ReadError)
{
    /// <summary>
    /// The response if the body with an autopilot configuration could not be read, or <see langword="null"/> if it could.
    /// </summary>
    public ApiResult? Failure => ReadError is { } readError ? Error(readError.Status, readError.Reason) : null;

    /// <summary>Creates the result for a body that could not be read.</summary>
    public static Body Failed(int status, string reason) => new(default, 0, (status, reason));

    /// <summary>Finds the first JSON value. Returns the error response, or <see langword="null"/> on success.</summary>
    /// <param name="json">The value.</param>
    /// <param name="errorPrefix">The prefix for syntax error messages.</param>
    public ApiResult? FindJson(out RawJson json, string errorPrefix = "")
    {
        json = default;
        if (ReadError is { } readError)
        {
            return ApiResult.Error(readError.Status, readError.Reason);
        }

        if (Bytes.Length > BytesMax)
        {
            return ApiResult.Error(StatusCodes.Status413PayloadTooLarge, $"Request body is larger than {BytesMax} bytes");
        }

        bool isFound = RawJson.TryFind(Bytes, out json, out string error);
        return isFound ? null : ApiResult.Error(StatusCodes.Status400BadRequest, errorPrefix + error);
    }

    /// <summary>Creates the response to an autopilot configuration that could not be decoded.</summary>
    public ApiResult DecodingFailed(string reason) =>

        // If the JSON value was still incomplete at the limit, its size is the actual error.
        Bytes.Length > BytesMax && reason is RawJson.Incomplete
            ? Error(StatusCodes.Status413PayloadTooLarge, $"Request body is larger than {BytesMax} bytes")
            : Error(StatusCodes.Status400BadRequest, reason);

    private static ApiResult Error(int status, string reason) =>
        ApiResult.Error(status, "Error parsing autopilot config: " + reason);
}
