using Microsoft.AspNetCore.Authentication;
using RaftSim.Http;
using RaftSim.Runtime;

var builder = WebApplication.CreateBuilder(args);
builder.Services.AddRaftStateMachine<SeatMachine>();
builder.Services.AddRaftServer(builder.Configuration.GetSection("Raft"));
builder.Services.AddLeaderJob<Reaper>();
builder.Services.AddSingleton<BoxOffice>();
builder.Services.AddProblemDetails();
builder.Services.AddAuthentication().AddScheme<AuthenticationSchemeOptions, OperatorAuthentication>("operator", null);
builder.Services.AddAuthorization();

var app = builder.Build();
app.UseExceptionHandler(new ExceptionHandlerOptions
{
    StatusCodeSelector = error => (error as RaftRequestException)?.HttpStatus ?? 500,
});
app.MapPost("/hold", (int seat, string customer, BoxOffice office) => office.SendAsync(new Hold(seat, customer)));
app.MapPost("/pay", (int seat, string customer, BoxOffice office) => office.SendAsync(new Pay(seat, customer)));
app.MapPost("/release", (int seat, string customer, BoxOffice office) => office.SendAsync(new Release(seat, customer)));
app.MapGet("/reservations", (IRaftClient<SeatMachine> seats) => seats.QueryAsync(new ListReservations()));

// These let their callers download or replace the state, and remove servers. Map all of RaftSim's endpoints in this group.
var operators = app.MapGroup("").RequireAuthorization();
operators.MapOperatorApi();
operators.MapOperatorPage();
app.Run();
