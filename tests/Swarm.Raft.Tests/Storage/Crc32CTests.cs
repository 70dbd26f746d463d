// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft.Internal;

namespace Swarm.Raft.Tests.Storage;

/// <summary>Tests that every checksum implementation matches the standard.</summary>
public sealed class Crc32CTests
{
    [Fact]
    public void Sum_OfTheStandardsExample() => Assert.Equal(0xe3069283, ~Crc32C.Append(Crc32C.Start, "123456789"u8));

    [Fact]
    public void Sum_OfAnyLength_IsThatBitByBit_AndCanBeContinued()
    {
        byte[] data = new byte[20_000];
        new Random(1).NextBytes(data);
        for (int length = 0; length <= data.Length; length += length < 100 ? 1 : 397)
        {
            uint expected = Crc32C.Start;
            foreach (byte b in data.AsSpan(0, length))
            {
                expected ^= b;
                for (int bit = 0; bit < 8; bit++)
                {
                    expected = (expected >> 1) ^ ((expected & 1) * 0x82f63b78);
                }
            }

            Assert.Equal(expected, Crc32C.Append(Crc32C.Start, data.AsSpan(0, length)));
            Assert.Equal(
                expected,
                Crc32C.Append(Crc32C.Append(Crc32C.Start, data.AsSpan(0, length / 3)), data.AsSpan(length / 3, length - (length / 3)))
            );
        }
    }
}
