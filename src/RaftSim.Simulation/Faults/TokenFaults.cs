using System.Text;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Faults;

// Operators manage tokens and policies with the writes of the HTTP API, concurrently and each through any server. There are few
// names, so that their writes conflict. After each write, a client uses the token on another server.
internal static class TokenFaults
{
    /// <summary>The tokens have the accessors from 0 up to this number.</summary>
    public const int NameCount = 6;

    private const int GroupPart = 0;
    private const int ValueBytesMax = 40;
    private const int FilledBytesMax = 4_096;
    private const string Tokens = SimAccessControl.Prefix + "token/";
    private const string Policies = SimAccessControl.Prefix + "policy/";

    private static readonly string[] _prefixes = ["", SimAccessControl.Prefix, Tokens, Policies, Tokens + "0", "token/"];

    public static FaultCatalogue.Entry[] All => [new(FaultKind.Tokens, 4, Inject, PerMille: 300)];

    private enum Operation
    {
        Bootstrap,
        Create,
        Update,
        Delete,
        PutPolicy,
        DeletePolicy,
        Fill,
        Read,
        Use,
    }

    /// <summary>Lets one to five operators act at about the same time.</summary>
    /// <param name="fault">The fault injection.</param>
    /// <param name="draw">Decides what they do.</param>
    /// <param name="onWritten">Called after each write that was applied.</param>
    public static void Manage(FaultContext fault, Draw draw, Action onWritten)
    {
        int first = draw.Below(GroupKey.Name, NameCount);
        Duration spread = Duration.Microseconds(100L << draw.Below(GroupKey.Spread, 12));
        for (int i = draw.Below(GroupKey.Size, 5); i >= 0; i--)
        {
            Draw own = draw.At(i);
            int name = own.PerMille(OperatorKey.SharesName, 600) ? first : own.Below(OperatorKey.Name, NameCount);
            fault.Later(own.Around(OperatorKey.Delay, spread), new Operator(fault, own, name, onWritten).Begin);
        }
    }

    private static void Inject(FaultContext fault) => Manage(fault, fault.Draw.At(GroupPart), fault.OnEffect);

    private sealed class Operator(FaultContext fault, Draw draw, int name, Action onWritten)
    {
        private readonly int _server = draw.Below(OperatorKey.Server, fault.World.ServerCount);
        private readonly string _token = $"{Tokens}{name}";

        // Sizes count in UTF-8.
        private readonly string _policy = $"{Policies}é{name}";

        public void Begin()
        {
            Operation operation = (Operation)draw.Below(OperatorKey.Operation, (int)Operation.Use + 1);
            if (fault.AccessControlOf(_server) is { } access)
            {
                access.Check(fault, _token, isWrite: operation < Operation.Read, () => Execute(operation, access));
            }
        }

        private static RecordWrite Tombstone(string kind) =>
            new($"{SimAccessControl.Prefix}deleted/{kind}", ReadOnlyMemory<byte>.Empty);

        private void Execute(Operation operation, SimAccessControl access)
        {
            switch (operation)
            {
                case Operation.Bootstrap:
                    Write(Put(ClusterRecord.FirstToken) with { Cas = 0 }, Put(_token));
                    break;
                case Operation.Update or Operation.Delete when access.Cache.View.Records.ContainsKey(_token):
                    access.Update(fault, isStale: false, _ => Write(UpdateOrDelete(operation, access)));
                    break;
                case Operation.Create or Operation.Update or Operation.Delete:
                    // Creating a token deletes the expired ones.
                    RecordWrite expired = new($"{Tokens}{(name + 1) % NameCount}", null);
                    RecordWrite created = Put(_token) with { Cas = 0 };
                    RecordWrite[] writes = draw.PerMille(OperatorKey.HasExpired, 300) ? [created, expired] : [created];
                    Write(writes);
                    break;
                case Operation.PutPolicy:
                    Write(Put(_policy));
                    break;
                case Operation.DeletePolicy:
                    Write(new(_policy, null), Tombstone("policy"));
                    break;
                case Operation.Fill:
                    Fill();
                    break;
                case Operation.Read:
                    Read(_server);
                    break;
            }
        }

        private RecordWrite[] UpdateOrDelete(Operation operation, SimAccessControl access) =>
            operation == Operation.Update && access.Cache.View.Records.TryGetValue(_token, out ClusterRecord? cached)
                ? [Put(_token) with { Cas = cached.ModifyIndex.Value }]
                : [new(_token, null), Tombstone("token")];

        // Writes a policy that just fits, or is one byte too large, and then makes room again.
        private void Fill()
        {
            SimServer server = fault.World.At(_server);
            IEnumerable<ClusterRecord> others =
                server.Node!.State.AclRecords.All.Where(record => !string.Equals(record.Name, _policy, StringComparison.Ordinal));
            long used = Encoding.UTF8.GetByteCount(_policy) + AclRecordModel.SizeOf(others);
            long free = server.Options.StateLimits.RecordBytes - used;
            if (free is >= 0 and <= FilledBytesMax)
            {
                Write(new RecordWrite(_policy, new byte[free + draw.Below(OperatorKey.Excess, 2)]));
                fault.Later(draw.Around(OperatorKey.FullSpan, Duration.Seconds(1)), () => Write(Put(_policy)));
            }
        }

        // The client may have its ACL records from another server, which is ahead or behind.
        private void Read(int server) => fault.Send(
            server,
            new GetRecordsRequest(
                _prefixes[draw.Below(OperatorKey.Prefix, _prefixes.Length)], draw.PerMille(OperatorKey.IsStale, 500))
            {
                Known =
                    fault.AccessControlOf(draw.Below(OperatorKey.Source, fault.World.ServerCount))?.Cache.Index ?? LogIndex.Zero,
                OnlyChanges = draw.PerMille(OperatorKey.OnlyChanges, 600),
            });

        private RecordWrite Put(string record)
        {
            string digits = $"{draw.Key:x40}";
            int length = draw.Below(OperatorKey.Length, ValueBytesMax + 1);
            return new(record, Encoding.UTF8.GetBytes(digits[^length..]));
        }

        private void Write(params RecordWrite[] writes) => fault.Send(_server, new WriteRecordsRequest(writes), reply =>
        {
            if (reply is WriteRecordsReply { Applied: true })
            {
                onWritten();
            }

            int other = draw.Below(OperatorKey.User, fault.World.ServerCount);
            fault.AccessControlOf(other)?.Check(fault, _token, draw.PerMille(OperatorKey.UserChanges, 500), static () => { });
            Read(other);
        });
    }

    // Draw keys for operators that act concurrently.
    private static class GroupKey
    {
        public const ushort Size = 1;
        public const ushort Name = 2;
        public const ushort Spread = 3;
    }

    // Draw keys for one operator.
    private static class OperatorKey
    {
        public const ushort Server = 1;
        public const ushort SharesName = 2;
        public const ushort Name = 3;
        public const ushort Delay = 4;
        public const ushort Operation = 5;
        public const ushort HasExpired = 6;
        public const ushort Excess = 7;
        public const ushort FullSpan = 8;
        public const ushort Prefix = 9;
        public const ushort IsStale = 10;
        public const ushort Source = 11;
        public const ushort OnlyChanges = 12;
        public const ushort Length = 13;
        public const ushort User = 14;
        public const ushort UserChanges = 15;
    }
}
