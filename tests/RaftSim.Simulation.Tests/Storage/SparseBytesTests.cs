using FsCheck.Xunit;

namespace RaftSim.Simulation.Tests.Storage;

/// <summary>Tests the memory of simulated files.</summary>
public sealed class SparseBytesTests
{
    private const int Bytes = 8 * SparseBytes.PageBytes;

    [Property(Replay = "1,7", QuietOnSuccess = true)]
    public void Pages_behave_like_one_array(ulong seed)
    {
        Prng prng = new(seed);
        SparseBytes[] sparse = [new(), new()];
        byte[][] plain = [new byte[Bytes], new byte[Bytes]];
        byte[] read = new byte[Bytes];
        for (byte step = 1; step <= 20; step++)
        {
            int side = (int)prng.Below(2);
            int from = (int)prng.Below(Bytes);
            int to = Math.Min(from + (int)prng.Below(3 * SparseBytes.PageBytes), Bytes);
            Span<byte> range = plain[side].AsSpan(from..to);
            switch (prng.Below(3))
            {
                case 0:
                    for (int i = 0; i < range.Length; i++)
                    {
                        range[i] = (byte)prng.Below(256);
                    }

                    sparse[side].Write(from, range);
                    break;
                case 1:
                    range.Clear();
                    sparse[side].Clear(from, to);
                    break;
                default:
                    plain[1 - side].AsSpan(from..to).CopyTo(range);
                    sparse[side].CopyFrom(sparse[1 - side], from, to);
                    break;
            }

            sparse[side].Read(0, read.AsSpan(..from));
            sparse[side].Read(from, read.AsSpan(from..));
            Assert.Equal(plain[side], read);
        }
    }
}
