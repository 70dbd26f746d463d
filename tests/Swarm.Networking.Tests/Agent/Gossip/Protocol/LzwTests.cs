// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Agent.Networking.Tests.Gossip;

public sealed class LzwTests
{
    [Theory]
    [InlineData("00830404", "A")]
    [InlineData("00a93c1152e48914274fa80824687061c183090302", "TOBEORNOTTOBEORTOBEORNOT")]
    public void Decompress_KnownData_ReturnsTheOriginal(string compressed, string text) =>
        Assert.Equal(text, System.Text.Encoding.ASCII.GetString(Lzw.Decompress(Convert.FromHexString(compressed), 100).Span));

    [Theory]
    [InlineData(0, 1)]
    [InlineData(1, 1)]
    [InlineData(100_000, 1)]
    [InlineData(100_000, 3)]
    [InlineData(50_000, 256)]
    public void Decompress_AnyData_ReturnsTheOriginal(int length, int values)
    {
        var random = new Random(length + values);
        byte[] data = [.. Enumerable.Range(0, length).Select(_ => (byte)random.Next(values))];

        Assert.Equal(data, Lzw.Decompress(Compress(data), length).ToArray());
    }

    [Fact]
    public void Decompress_MoreThanTheLimit_IsRejected()
    {
        byte[] bomb = Compress(new byte[10_000_000]);
        Assert.InRange(bomb.Length, 1, 30_000);

        Assert.Throws<InvalidDataException>(() => Lzw.Decompress(bomb, 9_999_999));
    }

    [Fact]
    public void Decompress_CorruptData_NeverFailsInAnotherWay()
    {
        var random = new Random(1);
        byte[] valid = Compress([.. Enumerable.Range(0, 5000).Select(_ => (byte)random.Next(4))]);
        for (int i = 0; i < 5000; i++)
        {
            byte[] damaged = valid[..random.Next(valid.Length)];
            for (int j = random.Next(5); j > 0 && damaged.Length > 0; j--)
            {
                damaged[random.Next(damaged.Length)] = (byte)random.Next(256);
            }

            try
            {
                Assert.InRange(Lzw.Decompress(damaged, 20_000).Length, 0, 20_000);
            }
            catch (InvalidDataException)
            {
                // Expected for most of these inputs.
            }
        }
    }

    /// <summary>Compresses like the Go library that Docker Engines use.</summary>
    internal static byte[] Compress(byte[] data)
    {
        const int clear = 256;
        const int end = 257;
        var output = new List<byte>();
        var codes = new Dictionary<int, int>();
        uint bits = 0;
        int bitCount = 0;
        int width = 9;
        int last = end;
        void Write(int code)
        {
            bits |= (uint)code << bitCount;
            for (bitCount += width; bitCount >= 8; bitCount -= 8)
            {
                output.Add((byte)bits);
                bits >>= 8;
            }
        }

        // Returns false if the codes have run out, in which case they are all freed.
        bool UseNextCode()
        {
            width += ++last == 1 << width ? 1 : 0;
            if (last < 4095)
            {
                return true;
            }

            Write(clear);
            width = 9;
            last = end;
            codes.Clear();
            return false;
        }

        Write(clear);
        int current = -1;
        foreach (byte next in data)
        {
            int pair = (current << 8) | next;
            if (current < 0)
            {
                current = next;
            }
            else if (codes.TryGetValue(pair, out int known))
            {
                current = known;
            }
            else
            {
                Write(current);
                current = next;
                if (UseNextCode())
                {
                    codes[pair] = last;
                }
            }
        }

        if (current >= 0)
        {
            Write(current);
            UseNextCode();
        }

        Write(end);
        if (bitCount > 0)
        {
            output.Add((byte)bits);
        }

        return [.. output];
    }
}
