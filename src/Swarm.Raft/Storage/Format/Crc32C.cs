// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Numerics;
using System.Runtime.InteropServices;

namespace Swarm.Raft.Internal;

/// <summary>
/// Calculates CRC-32C (Castagnoli) with the instruction of the CPU, if there is one. The result is not inverted, so that it can be
/// continued. The instruction takes three cycles, but the CPU can start one in each cycle. So three blocks are processed in parallel.
/// A table then combines the three results (Gopal and others, "Fast CRC computation for iSCSI polynomial using CRC32 instruction", 2011).
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class Crc32C
{
    /// <summary>The state before the first byte.</summary>
    public const uint Start = uint.MaxValue;

    private const int Block = 128;

    // Contains the effect of a block of zeros on each byte of a CRC.
    private static readonly uint[] Skip = MakeSkip();

    /// <summary>Adds bytes to a state, and returns the new state.</summary>
    public static uint Append(uint crc, ReadOnlySpan<byte> data)
    {
        if (BitConverter.IsLittleEndian)
        {
            ReadOnlySpan<ulong> words = MemoryMarshal.Cast<byte, ulong>(data);
            data = data[(words.Length * sizeof(ulong))..];
            for (; words.Length >= 3 * Block; words = words[(3 * Block)..])
            {
                crc = Three(crc, words[..Block], words.Slice(Block, Block), words.Slice(2 * Block, Block));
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

    private static uint Three(uint crc, ReadOnlySpan<ulong> first, ReadOnlySpan<ulong> second, ReadOnlySpan<ulong> third)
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

            // Add the effect of this bit to all values of the byte that contain it.
            int place = bit / 8 * 256;
            for (int value = 0; value < 256; value++)
            {
                skip[place + value] ^= (value & (1 << (bit % 8))) != 0 ? sum : 0;
            }
        }

        return skip;
    }
}
