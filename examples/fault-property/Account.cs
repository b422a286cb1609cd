using System.Buffers;
using System.Text;
using RaftSim.Server;

/// <summary>A bank account. A command is an amount in text: positive for a deposit, negative for a withdrawal.</summary>
public sealed class Account : SimpleStateMachine
{
    public long Balance { get; private set; }

    public override void Apply(in AppliedEntry entry, IBufferWriter<byte> result)
    {
        long amount = long.Parse(entry.Payload.Span);
        if (Balance + amount >= 0)
        {
            Balance += amount;
        }

        result.Write(Encoding.UTF8.GetBytes($"{Balance}"));
    }

    protected override void Save(IBufferWriter<byte> state) => state.Write(BitConverter.GetBytes(Balance));

    protected override void Load(ReadOnlyMemory<byte> state) => Balance = BitConverter.ToInt64(state.Span);
}
