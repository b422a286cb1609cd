using System.Text;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Faults;

// Operators manage tokens and policies with the writes of the HTTP API, concurrently and each through any server. There are few
// names, so that their writes conflict. After each write, a client uses the token on another server.
internal static class TokenFaults
{
    private const int CrowdPart = 0;
    private const int Names = 6;
    private const int ValueBytesMax = 40;
    private const int FilledBytesMax = 4_096;
    private const string Tokens = TokenGate.Prefix + "token/";
    private const string Policies = TokenGate.Prefix + "policy/";

    private static readonly string[] _prefixes = ["", TokenGate.Prefix, Tokens, Policies, Tokens + "0", "token/"];

    public static FaultCatalogue.Entry[] All => [new(FaultKind.Tokens, 4, Strike, PerMille: 300)];

    private enum Deed
    {
        Bootstrap,
        Create,
        Change,
        Delete,
        PutPolicy,
        DeletePolicy,
        Fill,
        Read,
        Use,
    }

    /// <summary>Lets one to five operators act at about the same time.</summary>
    /// <param name="strike">The fault injection.</param>
    /// <param name="draw">Decides what they do.</param>
    /// <param name="written">Called after each write that was applied.</param>
    public static void Manage(FaultStrike strike, Draw draw, Action written)
    {
        int first = draw.Below(CrowdKey.Name, Names);
        Duration spread = Duration.Microseconds(100L << draw.Below(CrowdKey.Spread, 12));
        for (int i = draw.Below(CrowdKey.Size, 5); i >= 0; i--)
        {
            Draw own = draw.At(i);
            int name = own.PerMille(OperatorKey.IsRival, 600) ? first : own.Below(OperatorKey.Name, Names);
            strike.Later(own.Around(OperatorKey.Delay, spread), new Operator(strike, own, name, written).Begin);
        }
    }

    private static void Strike(FaultStrike strike) => Manage(strike, strike.Draw.At(CrowdPart), strike.OnEffect);

    private sealed class Operator(FaultStrike strike, Draw draw, int name, Action written)
    {
        private readonly int _server = draw.Below(OperatorKey.Server, strike.World.ServerCount);
        private readonly string _token = $"{Tokens}{name}";

        // Sizes count in UTF-8.
        private readonly string _policy = $"{Policies}é{name}";

        public void Begin()
        {
            Deed deed = (Deed)draw.Below(OperatorKey.Deed, (int)Deed.Use + 1);
            if (strike.GateOf(_server) is { } gate)
            {
                gate.Check(strike, _token, isChange: deed < Deed.Read, () => Do(deed, gate));
            }
        }

        private static RecordWrite Marker(string kind) => new($"{TokenGate.Prefix}deleted/{kind}", ReadOnlyMemory<byte>.Empty);

        private void Do(Deed deed, TokenGate gate)
        {
            switch (deed)
            {
                case Deed.Bootstrap:
                    Write(Put(ClusterRecord.FirstToken) with { Cas = 0 }, Put(_token));
                    break;
                case Deed.Change or Deed.Delete when gate.Copy.Known.Records.ContainsKey(_token):
                    gate.Update(strike, isStale: false, _ => Write(
                        deed == Deed.Change && gate.Copy.Known.Records.TryGetValue(_token, out ClusterRecord? known)
                            ? [Put(_token) with { Cas = known.ModifyIndex.Value }]
                            : [new(_token, null), Marker("token")]));
                    break;
                case Deed.Create or Deed.Change or Deed.Delete:
                    // Creating a token deletes the expired ones.
                    RecordWrite[] expired = [new($"{Tokens}{(name + 1) % Names}", null)];
                    Write([Put(_token) with { Cas = 0 }, .. draw.PerMille(OperatorKey.HasExpired, 300) ? expired : []]);
                    break;
                case Deed.PutPolicy:
                    Write(Put(_policy));
                    break;
                case Deed.DeletePolicy:
                    Write(new(_policy, null), Marker("policy"));
                    break;
                case Deed.Fill:
                    Fill();
                    break;
                case Deed.Read:
                    Read(_server);
                    break;
            }
        }

        // Writes a policy that just fits, or is one byte too large, and then makes room again.
        private void Fill()
        {
            SimServer asked = strike.World.At(_server);
            long free = asked.Options.StateLimits.RecordBytes - Encoding.UTF8.GetByteCount(_policy) - RecordModel.SizeOf(
                asked.Node!.State.Records.All.Where(record => !string.Equals(record.Name, _policy, StringComparison.Ordinal)));
            if (free is >= 0 and <= FilledBytesMax)
            {
                Write(new RecordWrite(_policy, new byte[free + draw.Below(OperatorKey.Excess, 2)]));
                strike.Later(draw.Around(OperatorKey.FullSpan, Duration.Seconds(1)), () => Write(Put(_policy)));
            }
        }

        // The client may have its records from another server, which is ahead or behind.
        private void Read(int server) => strike.Ask(
            server,
            new GetRecordsRequest(
                _prefixes[draw.Below(OperatorKey.Prefix, _prefixes.Length)], draw.PerMille(OperatorKey.IsStale, 500))
            {
                Known = strike.GateOf(draw.Below(OperatorKey.Source, strike.World.ServerCount))?.Copy.Index ?? LogIndex.Zero,
                OnlyChanges = draw.PerMille(OperatorKey.OnlyChanges, 600),
            });

        private RecordWrite Put(string record) => new(
            record, Encoding.UTF8.GetBytes($"{draw.Key:x40}"[^draw.Below(OperatorKey.Length, ValueBytesMax + 1)..]));

        private void Write(params RecordWrite[] writes) => strike.Ask(_server, new WriteRecordsRequest(writes), reply =>
        {
            if (reply is WriteRecordsReply { Applied: true })
            {
                written();
            }

            int other = draw.Below(OperatorKey.User, strike.World.ServerCount);
            strike.GateOf(other)?.Check(strike, _token, draw.PerMille(OperatorKey.UserChanges, 500), static () => { });
            Read(other);
        });
    }

    // Draw keys for operators that act concurrently.
    private static class CrowdKey
    {
        public const ushort Size = 1;
        public const ushort Name = 2;
        public const ushort Spread = 3;
    }

    // Draw keys for one operator.
    private static class OperatorKey
    {
        public const ushort Server = 1;
        public const ushort IsRival = 2;
        public const ushort Name = 3;
        public const ushort Delay = 4;
        public const ushort Deed = 5;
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
