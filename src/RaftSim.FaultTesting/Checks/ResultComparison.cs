using RaftSim.Server;
using RaftSim.Simulation;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Testing;

/// <summary>
/// Checks State Machine Safety on real nodes: at each index, all servers apply the same command, which is also the one that its
/// client has sent. It passes their results to the simulator's <see cref="ResultDeterminism"/>. Thread-safe.
/// </summary>
internal sealed class ResultComparison(ReplicaFactory replicas, IPayloadFormatter formatter)
{
    private readonly Lock _gate = new();
    private readonly ResultDeterminism _results = new(replicas, static () => true) { Formatter = formatter };
    private readonly Dictionary<UInt128, AppliedEntry> _keyed = [];
    private volatile string? _violation;

    /// <summary>The first divergence; <see langword="null"/> if there is none.</summary>
    public string? Violation => _violation;

    /// <summary>The applied entries.</summary>
    public IReadOnlyList<AppliedResult> Log
    {
        get
        {
            lock (_gate)
            {
                return [.. _results.Log];
            }
        }
    }

    /// <summary>Checks the response to a command or query.</summary>
    public void RecordResponse(ServerObserver server, ServerRequest request, ServerReply reply) => Check(() =>
    {
        if ((request, reply) is (ProposeRequest command, CommandReply applied) && _results.Find(applied.Index) is { } first)
        {
            RequireSameCommand(first, command.Payload, "a client");
            if (command.Key is { } key && (!first.IsCommand || first.Entry.Key?.Id != KeyUse.IdOf(key)))
            {
                _violation ??= $"a command with the key \"{key.Value}\" was not applied at index {applied.Index}, as reported";
            }

            _results.HandleApplied(first with { Result = applied.Result, Server = server.Number });
        }
        else if ((request, reply) is (QueryRequest query, QueryReply read))
        {
            _results.RecordQuery(new(server.Number, server.RestoredFrom, read.Index, query.Query, new(read.Result, "")));
        }
    });

    /// <summary>Checks an entry that a server has applied.</summary>
    public void RecordApplied(AppliedResult applied) => Check(() =>
    {
        if (_results.Find(applied.Entry.Index) is { } first)
        {
            RequireSameCommand(first, applied.Entry.SentCommand, $"s{applied.Server}");
        }

        RequireOncePerKey(applied);
        _results.HandleApplied(applied);
    });

    /// <inheritdoc cref="ResultDeterminism.RunFinalCheck"/>
    public void RunFinalCheck(IEnumerable<ServerReplica> servers, IReadOnlyList<byte[]> queries)
    {
        Check(() => _results.RunFinalCheck(servers, queries, extraCommands: []));
        CheckFailedException.ThrowIf(_violation);
    }

    private void RequireOncePerKey(in AppliedResult applied)
    {
        AppliedEntry entry = applied.Entry;
        if (entry.Restore is { Verb: RestoreVerb.Commit })
        {
            _keyed.Clear();
        }

        if (!applied.IsCommand || entry.Key is null || _keyed.TryAdd(entry.Key.Id, entry))
        {
            return;
        }

        AppliedEntry first = _keyed[entry.Key.Id];
        if (entry.ClusterTime > first.ClusterTime + first.Key!.Lifetime.ToTimeSpan())
        {
            _keyed[entry.Key.Id] = entry;
        }
        else if (entry.Index > first.Index)
        {
            _violation ??= $"a key was applied twice: at index {first.Index}, and by s{applied.Server} at {entry.Index}";
        }
    }

    private void RequireSameCommand(AppliedResult first, ReadOnlyMemory<byte> command, string source)
    {
        ReadOnlyMemory<byte> logged = first.Entry.SentCommand;
        if (!command.Span.SequenceEqual(logged.Span))
        {
            _violation ??= $"a write was lost: index {first.Entry.Index} has the command "
                + $"{ByteFormatter.Of(logged.Span)} for s{first.Server}, "
                + $"and {ByteFormatter.Of(command.Span)} for {source}";
        }
    }

    private void Check(Action check)
    {
        lock (_gate)
        {
            try
            {
                check();
            }
            catch (ViolationException violation)
            {
                _violation ??= violation.Message;
            }
        }
    }
}
