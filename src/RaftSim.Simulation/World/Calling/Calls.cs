using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

/// <summary>Passes requests to servers, and receives their replies and events.</summary>
internal sealed class Calls(SimWorld world)
{
    private readonly List<SimRequest> _requests = [];

    /// <inheritdoc cref="SimWorld.Requests"/>
    public IReadOnlyList<SimRequest> Requests => _requests;

    public int Answered { get; private set; }

    public int Acknowledged { get; private set; }

    /// <summary>For tests: replaces the reply that a server sends to a client.</summary>
    public Func<ServerRequest, ServerReply, ServerReply>? Falsify { get; set; }

    /// <summary>For tests: rewrites every human-readable message, which must not change any result.</summary>
    public Func<string, string>? Reword { get; set; }

    /// <inheritdoc cref="SimWorld.Request"/>
    public SimRequest Request(int server, ServerRequest request) => Ask(server, request, mayGather: false, answered: null);

    /// <inheritdoc cref="SimWorld.Propose"/>
    public SimRequest Propose(int server, ReadOnlyMemory<byte> payload) => Request(server, new ProposeRequest(payload));

    /// <summary>
    /// Sends a request to a server that is up. If the workload has custom commands or queries, one of those replaces the given
    /// request. The replacement depends only on the original's bytes, so that a retry stays identical.
    /// </summary>
    public SimRequest Call(int server, ServerRequest request) =>
        Request(server, world.Commands.Translate(server, request, mayBeMalformed: false));

    /// <summary>
    /// Like <see cref="Call"/>, for workload clients. Only their requests may be malformed or wait for a batch, because faults
    /// and checkers need theirs in the log. If the server is down, the client gets an error, and the result is
    /// <see langword="null"/>.
    /// </summary>
    public SimRequest? CallAsProgram(int server, ServerRequest request, Action<ServerReply>? answered = null)
    {
        if (world.IsUp(server))
        {
            return Ask(
                server, world.Commands.Translate(server, request, mayBeMalformed: true), world.Course.Work.HasCrowds, answered);
        }

        world.Callers.After(Duration.Zero, () => answered?.Invoke(HostReplies.Unavailable($"server {server} is down")));
        return null;
    }

    /// <summary>Registers a job to wait for a leadership session on its server.</summary>
    public void WantTenure(int server, ITenureHolder holder) =>
        world.Loop.Take(world.At(server), ServerInput.TenureWanted(holder));

    private SimRequest Ask(int server, ServerRequest request, bool mayGather, Action<ServerReply>? answered)
    {
        ArgumentNullException.ThrowIfNull(request);
        SimServer asked = world.ServerOf(server);
        if (!asked.IsUp)
        {
            throw new InvalidOperationException($"server {server} is down");
        }

        SimRequest made = new((ulong)_requests.Count, server, asked.Incarnation, request, world.Now) { Answered = answered };
        _requests.Add(made);
        world.Record?.Asked(made);
        asked.Open.Add(made);
        if (world.Trace is not null || world.Filter.Cause is not null)
        {
            world.Say(asked, $"receives request {made.Id}: {world.Commands.GistInWords(request)}");
        }

        world.Tracer.Mix(world.Timeline.Now);
        world.Tracer.Mix(made.Id);
        world.Watched(() =>
        {
            foreach (Action<int, ServerRequest> check in world.Checkers.ListenersTo(asked).Requested)
            {
                check(server, request);
            }

            world.Callers.Hosts[asked.Number].Call(made, mayGather);
        });
        return made;
    }

    public sealed class Listener(SimWorld world, SimServer server) : IServerEvents
    {
        public void Replied(ulong requestId, ServerReply reply)
        {
            if (world.Calls.Reword is { } reword && reply is ErrorReply error)
            {
                reply = error with { Text = reword(error.Text) };
            }

            SimRequest? request = requestId < (ulong)world.Calls._requests.Count ? world.Calls._requests[(int)requestId] : null;
            if (request is null || request.Server != server.Number || request.Incarnation != server.Incarnation)
            {
                throw new ViolationException(
                    "one-answer", $"server {server.Number} answered request {requestId}, which it never received");
            }

            if (request.Reply is not null)
            {
                throw new ViolationException(
                    "one-answer", $"server {server.Number} answered request {requestId} twice: {request.Reply}, then {reply}");
            }

            reply = world.Calls.Falsify?.Invoke(request.Request, reply) ?? reply;
            world.Checkers.Replies?.Answers(requestId, reply);
            request.Reply = reply;
            request.AnsweredAt = world.Now;
            server.Open.Remove(request);
            world.Callers.Hosts[server.Number].Answer(request, reply);
            world.Calls.Answered++;
            world.Calls.Acknowledged += reply is CommandReply ? 1 : 0;
            world.Tracer.Mix(requestId);
            world.Tracer.Mix(world.Has(Profile.Checked) ? OutputDigest.Of(reply) : 0);
            if (world.Trace is not null)
            {
                world.Tracer.Tell(server, $"answers request {requestId}: {reply}");
            }

            // Checkers compare replies with the log.
            ServerReply inLog = (request.Request, reply) switch
            {
                (ProposeRequest, CommandReply done) when world.Checkers.Order.InLog(done.Index) is var index
                    && index != done.Index =>
                    done with { Index = index },
                (_, QueryReply read) when world.Checkers.Order.InLog(read.Index) is var index && index != read.Index =>
                    read with { Index = index },
                _ => reply,
            };
            ReplyObservation observation = new(server.Number, request.Request, inLog) { AskedAt = request.AskedAt };
            foreach (Listeners.Handler<ReplyObservation> check in world.Checkers.ListenersTo(server).Replied)
            {
                check(observation);
            }
        }

        public void Raised(in ServerEvent serverEvent)
        {
            if (world.Calls.Reword is { } reword && serverEvent.Text.Length > 0)
            {
                Take(serverEvent with { Text = reword(serverEvent.Text) });
            }
            else
            {
                Take(serverEvent);
            }
        }

        private void Take(in ServerEvent serverEvent)
        {
            world.Tracer.Mix(OutputDigest.Of(serverEvent));
            world.Record?.Raised(server.Number, serverEvent);
            world.Course.Stage?.Teller?.Raised(serverEvent);
            if (world.Trace is not null)
            {
                world.Tracer.Tell(server, $"{serverEvent.Kind}: {serverEvent.Text}");
            }

            foreach (IChecker checker in world.Checkers.ListenersTo(server).All)
            {
                checker.Raised(server.Number, serverEvent);
            }

            if (serverEvent.Kind == ServerEventKind.Fatal)
            {
                server.Failure = serverEvent.Text;
            }
        }
    }
}
