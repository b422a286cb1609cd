using System.Buffers;
using System.Buffers.Binary;
using RaftSim.Raft;

namespace RaftSim.Simulation.DotNext;

/// <summary>
/// Reads DotNext's protocol from the bytes of one connection, so that checkers, traces and timelines get its requests and
/// responses as Raft messages. It shares no code with the engine.
/// </summary>
/// <remarks>
/// Each side first writes RaftSim's handshake. Then requests and responses alternate. A request is its type, the sender, the
/// numbers of its RPC and, for entries or a snapshot, frames. All numbers are little-endian.
/// </remarks>
internal sealed class RpcDecoder
{
    private const int SenderBytes = 28;
    private const byte HasCommandId = 1;
    private const byte UnsupportedVersion = 3;

    private ArrayBufferWriter<byte>? _incomplete;
    private RaftMessage _request;
    private bool _hasClientHandshake;
    private bool _hasServerHandshake;

    private enum RpcType : byte
    {
        Vote = 1,
        AppendEntries = 4,
        InstallSnapshot = 5,
        PreVote = 7,
    }

    /// <summary>Takes the next bytes of the client. Returns the request that they complete, or a message of no kind.</summary>
    public RaftMessage AddRequest(byte[] bytes)
    {
        if (!_hasClientHandshake)
        {
            _hasClientHandshake = true;
            return default;
        }

        // A large request takes many writes, so its frames are joined only when all of them are there.
        _incomplete?.Write(bytes);
        ReadOnlyMemory<byte> all = _incomplete?.WrittenMemory ?? bytes;
        Fields fields = new(all, joinsFrames: _incomplete is null);
        _request = ReadRequest(ref fields);
        if (fields.IsShort)
        {
            _request = default;
            _incomplete ??= StartIncomplete(bytes);
        }
        else if (_incomplete is not null)
        {
            _incomplete = null;
            fields = new(all, joinsFrames: true);
            _request = ReadRequest(ref fields);
        }

        return _request;
    }

    /// <summary>Takes the next write of the server, which is a whole response, and returns that.</summary>
    public RaftMessage AddResponse(byte[] bytes)
    {
        if (!_hasServerHandshake || _request.Kind == RaftMessageKind.None)
        {
            _hasServerHandshake = true;
            return default;
        }

        // DotNext responds with the term that it had before the request.
        Fields fields = new(bytes, joinsFrames: false);
        Term term = new(fields.Int64());
        LogIndex last = _request.Kind == RaftMessageKind.Append ? new(fields.Int64()) : default;
        byte result = fields.Byte();
        bool isVote = _request.Kind is RaftMessageKind.Vote or RaftMessageKind.PreVote;
        bool isAccepted = isVote ? result == 1 : result is not (0 or UnsupportedVersion);
        return Message(ReplyKindOf(_request.Kind)) with
        {
            Term = (isVote && !isAccepted) || term > _request.Term ? term : _request.Term,
            Index = isVote ? default : _request.Index + (isAccepted ? (ulong)_request.Entries.Length : 0),
            Hint = isAccepted ? default : last,
            Reject = !isAccepted,
        };
    }

    private static ArrayBufferWriter<byte> StartIncomplete(byte[] bytes)
    {
        ArrayBufferWriter<byte> incomplete = new();
        incomplete.Write(bytes);
        return incomplete;
    }

    private static RaftMessageKind ReplyKindOf(RaftMessageKind request) => request switch
    {
        RaftMessageKind.PreVote => RaftMessageKind.PreVoteReply,
        RaftMessageKind.Vote => RaftMessageKind.VoteReply,
        _ => RaftMessageKind.AppendReply,
    };

    private static RaftMessage Message(RaftMessageKind kind) =>
        new() { Kind = kind, From = default, To = default, Term = default };

    private static RaftMessage ReadRequest(ref Fields fields)
    {
        var type = (RpcType)fields.Byte();
        if (!Enum.IsDefined(type))
        {
            // The client's introduction, or a request for metadata, which tests a connection.
            return default;
        }

        fields.Skip(SenderBytes);
        Term term = new(fields.Int64());
        LogIndex index = new(fields.Int64());
        Term logTerm = new(fields.Int64());
        RaftMessage request = Message(RaftMessageKind.None) with { Term = term, Index = index, LogTerm = logTerm };
        switch (type)
        {
            case RpcType.AppendEntries:
                return ReadAppend(request, ref fields);
            case RpcType.InstallSnapshot:
                // The rest of the snapshot's metadata, two versions, the member list and the empty snapshot.
                fields.Skip(sizeof(byte) + sizeof(int) + sizeof(long) + sizeof(long) + sizeof(int));
                fields.Frames();
                fields.Frames();
                return request with { Kind = RaftMessageKind.Snapshot };
            default:
                // A pre-vote has the candidate's present term.
                fields.Skip(sizeof(int));
                return type == RpcType.Vote
                    ? request with { Kind = RaftMessageKind.Vote }
                    : request with { Kind = RaftMessageKind.PreVote, Term = term.Next };
        }
    }

    private static RaftMessage ReadAppend(RaftMessage request, ref Fields fields)
    {
        LogIndex commit = new(fields.Int64());
        LogEntry[] entries = new LogEntry[fields.Int32()];
        fields.Skip(sizeof(int));
        for (int i = 0; i < entries.Length && !fields.IsShort; i++)
        {
            Term term = new(fields.Int64());
            bool hasKind = (fields.Byte() & HasCommandId) != 0;
            var kind = (EntryKind)fields.Int32();
            fields.Skip(sizeof(long));
            entries[i] = new(request.Index + (ulong)(i + 1), term, hasKind ? kind : EntryKind.Noop, fields.Frames());
        }

        // A probe has an index that no log has, and is shown without one.
        LogIndex previous = request.Index.Value == long.MaxValue ? default : request.Index;
        return request with { Kind = RaftMessageKind.Append, Index = previous, Commit = commit, Entries = entries };
    }

    // Reads zeros beyond the end of the bytes, and records that.
    private ref struct Fields(ReadOnlyMemory<byte> bytes, bool joinsFrames)
    {
        private ReadOnlyMemory<byte> _rest = bytes;

        public bool IsShort { get; private set; }

        public byte Byte() => Take(sizeof(byte)).Span is [var value] ? value : default;

        public int Int32() => BinaryPrimitives.TryReadInt32LittleEndian(Take(sizeof(int)).Span, out int value) ? value : 0;

        public ulong Int64() =>
            BinaryPrimitives.TryReadUInt64LittleEndian(Take(sizeof(ulong)).Span, out ulong value) ? value : 0;

        public void Skip(int count) => Take(count);

        // Each frame has its length, whose highest bit marks the last one.
        public ReadOnlyMemory<byte> Frames()
        {
            ArrayBufferWriter<byte>? content = null;
            int header = 0;
            while (header >= 0 && !IsShort)
            {
                header = Int32();
                ReadOnlyMemory<byte> frame = Take(header & int.MaxValue);
                if (joinsFrames && !frame.IsEmpty)
                {
                    content ??= new(frame.Length);
                    content.Write(frame.Span);
                }
            }

            return content?.WrittenMemory ?? default;
        }

        private ReadOnlyMemory<byte> Take(int count)
        {
            IsShort |= count > _rest.Length;
            if (IsShort)
            {
                return default;
            }

            ReadOnlyMemory<byte> taken = _rest[..count];
            _rest = _rest[count..];
            return taken;
        }
    }
}
