using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

/// <summary>Passes requests to servers, and receives their replies and events.</summary>
internal sealed class RequestDispatcher(World world)
{
    private readonly List<SimRequest> _requests = [];

    /// <inheritdoc cref="SimWorld.Requests"/>
    public IReadOnlyList<SimRequest> Requests => _requests;

    public int ReplyCount { get; private set; }

    public int Acknowledged { get; private set; }

    /// <summary>Who calls <see cref="Request"/> at the moment.</summary>
    public RequestSender Sender { get; set; } = RequestSender.Other;

    /// <summary>Whether the writes of the user's services fail as without a leader, so that the servers can converge.</summary>
    public bool RefusesServices { get; set; }

    /// <summary>For tests: replaces the reply that a server sends to a client.</summary>
    public Func<ServerRequest, ServerReply, ServerReply>? TamperReply { get; set; }

    /// <summary>For tests: rewrites every human-readable message, which must not change any result.</summary>
    public Func<string, string>? RewriteText { get; set; }

    /// <inheritdoc cref="SimWorld.Request"/>
    public SimRequest Request(int server, ServerRequest request) => Send(server, request, Sender, onReply: null);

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
    public SimRequest? CallAsClient(int server, ServerRequest request, Action<ServerReply>? onReply = null)
    {
        if (world.IsUp(server))
        {
            return Send(server, world.Commands.Translate(server, request, mayBeMalformed: true), RequestSender.Workload, onReply);
        }

        world.Clients.After(Duration.Zero, () => onReply?.Invoke(HostReplies.Unavailable($"server {server} is down")));
        return null;
    }

    /// <summary>Sends a request of the user's services, as it is.</summary>
    public void CallForServices(int server, ServerRequest request, Action<ServerReply> onReply)
    {
        if (!world.IsUp(server) || (RefusesServices && request.IsWrite))
        {
            onReply(new ErrorReply(ServerErrorKind.NoLeader, "No cluster leader"));
            return;
        }

        Send(server, world.Versions.WithRequiredVersion(world.At(server), request), RequestSender.Other, onReply);
    }

    /// <summary>Registers a job to wait for a leadership session on its server.</summary>
    public void RequestLeadershipSession(int server, ILeadershipSessionHolder holder) =>
        world.Loop.Submit(world.At(server), ServerInput.LeadershipSessionRequested(holder));

    private SimRequest Send(int server, ServerRequest request, RequestSender sender, Action<ServerReply>? onReply)
    {
        ArgumentNullException.ThrowIfNull(request);
        SimServer target = world.ServerOf(server);
        if (!target.IsUp)
        {
            throw new InvalidOperationException($"server {server} is down");
        }

        SimRequest sent = new((ulong)_requests.Count, server, target.Incarnation, request, world.Now)
        {
            OnReply = onReply, Sender = sender,
        };
        _requests.Add(sent);
        world.Listeners.RequestSent?.Invoke(sent);
        world.Record?.RecordRequest(sent);
        target.PendingRequests.Add(sent);
        if (world.Trace is not null || world.Filter.Cause is not null)
        {
            world.Log(WorldEvent.RequestReceived(target.Number, $"{sent.Id}: {world.Commands.Summarize(request)}"));
        }

        if (!world.Loop.IsRunning && request is { IsWrite: true } and not ProposeRequest)
        {
            string operation = request is SetAutopilotConfigRequest set ? $"set {set.Config}" : Tracer.Summarize(request);
            world.History.AddStep($"s{server} receives the request: {operation}");
        }

        world.Tracer.Mix(world.Timeline.Now);
        world.Tracer.Mix(sent.Id);
        world.RunChecked(() =>
        {
            world.ListenersTo(server).Requested?.Invoke(server, request);
            bool mayBatch = sender == RequestSender.Workload && world.Workload.HasBursts;
            world.Clients.Hosts[target.Number].Call(sent, mayBatch);
        });
        return sent;
    }

    public sealed class Listener(World world, SimServer server) : IServerEvents
    {
        public void Replied(ulong requestId, ServerReply reply)
        {
            if (world.Calls.RewriteText is { } reword && reply is ErrorReply error)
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

            reply = world.Calls.TamperReply?.Invoke(request.Request, reply) ?? reply;
            world.Listeners.Replying?.Invoke(requestId, reply);
            request.Reply = reply;
            request.AnsweredAt = world.Now;
            server.PendingRequests.Remove(request);
            world.Clients.Hosts[server.Number].DeliverReply(request, reply);
            world.Calls.ReplyCount++;
            if (reply is CommandReply)
            {
                world.Calls.Acknowledged++;
            }

            world.Tracer.Mix(requestId);
            world.Tracer.Mix(world.Options.HashesContents ? OutputDigest.Of(reply) : 0);
            if (world.Trace is not null)
            {
                world.Tracer.Log(server, $"answers request {requestId}: {reply}");
            }

            // Checkers compare replies with the log.
            ServerReply inLog = WithLogIndex(request.Request, reply);
            ReplyObservation observation = new(server.Number, request.Request, inLog) { AskedAt = request.AskedAt };
            world.ListenersTo(server.Number).Replied?.Invoke(observation);
        }

        public void Raised(in ServerEvent serverEvent)
        {
            if (world.Calls.RewriteText is { } reword && serverEvent.Text.Length > 0)
            {
                HandleEvent(serverEvent with { Text = reword(serverEvent.Text) });
            }
            else
            {
                HandleEvent(serverEvent);
            }
        }

        private ServerReply WithLogIndex(ServerRequest request, ServerReply reply)
        {
            if (request is ProposeRequest && reply is CommandReply done)
            {
                LogIndex index = world.Restores.ToLogIndex(done.Index);
                return index == done.Index ? done : done with { Index = index };
            }

            if (reply is QueryReply read)
            {
                LogIndex index = world.Restores.ToLogIndex(read.Index);
                return index == read.Index ? read : read with { Index = index };
            }

            return reply is SessionReply opened ? new SessionReply(world.Restores.OpeningOf(opened.Session)) : reply;
        }

        private void HandleEvent(in ServerEvent serverEvent)
        {
            world.Tracer.Mix(OutputDigest.Of(serverEvent));
            world.History.Add(server.Number, serverEvent);
            world.Record?.RecordServerEvent(server.Number, serverEvent);
            if (world.Trace is not null)
            {
                world.Tracer.Log(server, $"{serverEvent.Kind}: {serverEvent.Text}");
            }

            world.ListenersTo(server.Number).Raised?.Invoke(server.Number, serverEvent);
            if (serverEvent.Kind == ServerEventKind.Fatal)
            {
                server.FatalError = serverEvent.Text;
            }
        }
    }
}
