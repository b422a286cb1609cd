using RaftSim.Http;
using RaftSim.Runtime;
using RaftSim.Server;

/// <summary>The service's endpoints. Each needs a token whose policy allows reading or writing the path "seats".</summary>
public sealed class SeatApi(BoxOffice office, IRaftClient<SeatMachine> seats)
{
    public (string, Func<ApiCall, Task<IResult>>)[] Paths =>
    [
        ("/hold", call => SendAsync(call, (seat, customer) => new Hold(seat, customer))),
        ("/pay", call => SendAsync(call, (seat, customer) => new Pay(seat, customer))),
        ("/release", call => SendAsync(call, (seat, customer) => new Release(seat, customer))),
        ("/reservations", call => ServeAsync(call, "GET", PathCapabilities.Read, _ => seats.QueryAsync(new ListReservations()))),
    ];

    private Task<IResult> SendAsync(ApiCall call, Func<int, string, SeatCommand> command) =>
        ServeAsync(call, "POST", PathCapabilities.Write, caller =>
            int.TryParse(call.Parameter("seat"), out int seat) && call.Parameter("customer") is { Length: > 0 } customer
                ? office.SendAsync(command(seat, customer), KeyOf(call, caller))
                : throw new BadHttpRequestException("the query must have the form seat=NUMBER&customer=NAME"));

    // The prefix keeps one caller from using the keys of another, and from getting their results.
    private static IdempotencyKey? KeyOf(ApiCall call, ApiCaller caller) =>
        $"{call.Context.Request.Headers["Idempotency-Key"]}" is { Length: > 0 } id ? new($"{caller.TokenId}\n{id}") : null;

    private static async Task<IResult> ServeAsync<T>(
        ApiCall call, string method, PathCapabilities needed, Func<ApiCaller, Task<T>> request)
    {
        ApiCaller authorized = await call.AuthorizeAsync(caller => caller.May(needed, "default", "seats"));
        if (call.Context.Request.Method != method)
        {
            return ApiCall.Error(StatusCodes.Status405MethodNotAllowed, $"the method must be {method}");
        }

        try
        {
            return Results.Json(await request(authorized));
        }
        catch (RaftRequestException error)
        {
            return ApiCall.Error(error.HttpStatus, error.Message);
        }
        catch (OperationCanceledException)
        {
            return ApiCall.Error(StatusCodes.Status504GatewayTimeout, "outcome unknown: the cluster did not respond in time");
        }
    }
}
