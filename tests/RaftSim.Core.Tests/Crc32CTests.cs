namespace RaftSim.Tests;

public sealed class Crc32CTests
{
    // The checksum is the standard one, which stored files and older servers depend on.
    [Fact]
    public void The_checksum_of_the_nine_digits_is_the_known_one() => Assert.Equal(0xE3069283, Crc32C.Compute("123456789"u8));

    // Long data, which is read in several blocks at a time, has the checksum that the definition gives bit by bit.
    [Fact]
    public void Data_of_any_length_has_the_checksum_of_the_definition()
    {
        Prng prng = new(1);
        byte[] data = [.. Enumerable.Range(0, 10_000).Select(_ => (byte)prng.Below(256))];
        uint crc = uint.MaxValue;
        for (int length = 1; length <= data.Length; length++)
        {
            crc ^= data[length - 1];
            for (int bit = 0; bit < 8; bit++)
            {
                crc = (crc >> 1) ^ ((crc & 1) * 0x82F63B78);
            }

            int cut = length % 13;
            Assert.Equal(~crc, Crc32C.Compute(data.AsSpan(0, length)));
            Assert.Equal(~crc, Crc32C.Compute(data.AsSpan(cut, length - cut), Crc32C.Compute(data.AsSpan(0, cut))));
        }
    }
}
