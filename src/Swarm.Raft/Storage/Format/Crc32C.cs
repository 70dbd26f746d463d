// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Numerics;
using System.Runtime.InteropServices;

namespace Swarm.Raft.Internal;

/// <summary>
/// Computes CRC-32C (Castagnoli), with hardware acceleration where available. The result is not inverted, so more data can be appended. The
/// CPU instruction has a three-cycle latency but can issue every cycle, so three blocks are interleaved and their results combined with a
/// lookup table (Gopal et al., "Fast CRC computation for iSCSI polynomial using CRC32 instruction", 2011).
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class Crc32C
{
    /// <summary>The initial CRC value.</summary>
    public const uint Start = uint.MaxValue;

    private const int Block = 128;

    // Lookup tables, one per CRC byte, that advance a CRC over a block of zeros.
    private static readonly uint[] Skip = MakeSkip();

    /// <summary>Returns a running CRC updated with the given bytes.</summary>
    public static uint Append(uint crc, ReadOnlySpan<byte> data)
    {
        if (BitConverter.IsLittleEndian)
        {
            ReadOnlySpan<ulong> words = MemoryMarshal.Cast<byte, ulong>(data);
            data = data[(words.Length * sizeof(ulong))..];
            for (; words.Length >= 3 * Block; words = words[(3 * Block)..])
            {
                crc = AppendThreeBlocks(crc, words[..Block], words.Slice(Block, Block), words.Slice(2 * Block, Block));
            }

            foreach (ulong word in words)
            {
                crc = BitOperations.Crc32C(crc, word);
            }
        }

        foreach (byte b in data)
        {
            crc = BitOperations.Crc32C(crc, b);
        }

        return crc;
    }

    private static uint AppendThreeBlocks(uint crc, ReadOnlySpan<ulong> first, ReadOnlySpan<ulong> second, ReadOnlySpan<ulong> third)
    {
        uint two = 0,
            three = 0;
        for (int i = 0; i < first.Length && i < second.Length && i < third.Length; i++)
        {
            crc = BitOperations.Crc32C(crc, first[i]);
            two = BitOperations.Crc32C(two, second[i]);
            three = BitOperations.Crc32C(three, third[i]);
        }

        return SkipBlock(SkipBlock(crc) ^ two) ^ three;
    }

    private static uint SkipBlock(uint crc) =>
        Skip[crc & 255] ^ Skip[256 + ((crc >> 8) & 255)] ^ Skip[512 + ((crc >> 16) & 255)] ^ Skip[768 + (crc >> 24)];

    private static uint[] MakeSkip()
    {
        uint[] skip = new uint[4 * 256];
        for (int bit = 0; bit < 32; bit++)
        {
            uint sum = 1u << bit;
            for (int i = 0; i < Block; i++)
            {
                sum = BitOperations.Crc32C(sum, 0ul);
            }

            // XOR this bit's contribution into every byte value that has the bit set.
            int place = bit / 8 * 256;
            for (int value = 0; value < 256; value++)
            {
                skip[place + value] ^= (value & (1 << (bit % 8))) != 0 ? sum : 0;
            }
        }

        return skip;
    }
}
