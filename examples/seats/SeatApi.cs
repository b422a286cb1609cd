using RaftSim.Http;
using RaftSim.Runtime;

/// <summary>The service's endpoints. Each needs a token whose policy allows reading or writing the path "seats".</summary>
public sealed class SeatApi(BoxOffice office, IRaftClient<SeatMachine> seats)
{
    public (string, Func<ApiCall, Task<IResult>>)[] Paths =>
    [
        ("/hold", call => SendAsync(call, (seat, customer) => new Hold(seat, customer))),
        ("/pay", call => SendAsync(call, (seat, customer) => new Pay(seat, customer))),
        ("/release", call => SendAsync(call, (seat, customer) => new Release(seat, customer))),
        ("/reservations", call => ServeAsync(call, "GET", PathCapabilities.Read, () => seats.QueryAsync(new ListReservations()))),
    ];

    // A key belongs to the customer, so it still counts after the shop's token was replaced. Every token that may write may act
    // for every customer.
    private Task<IResult> SendAsync(ApiCall call, Func<int, string, SeatCommand> command) =>
        ServeAsync(call, "POST", PathCapabilities.Write, () =>
            int.TryParse(call.Parameter("seat"), out int seat) && call.Parameter("customer") is { Length: > 0 } customer
                ? office.SendAsync(command(seat, customer), call.Context.GetIdempotencyKey(scope: customer))
                : throw new BadHttpRequestException("the query must have the form seat=NUMBER&customer=NAME"));

    private static async Task<IResult> ServeAsync<T>(ApiCall call, string method, PathCapabilities needed, Func<Task<T>> request)
    {
        await call.AuthorizeAsync(caller => caller.May(needed, "default", "seats"));
        if (call.Context.Request.Method != method)
        {
            return ApiCall.Error(StatusCodes.Status405MethodNotAllowed, $"the method must be {method}");
        }

        try
        {
            return Results.Json(await request());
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
