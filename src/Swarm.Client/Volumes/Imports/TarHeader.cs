// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Text;

namespace Swarm.Client;

/// <summary>A header in the ustar, pax or GNU format. Its strings have one character per byte, so that any name survives.</summary>
/// <remarks>See pax(1p), and "Basic Tar Format" in the GNU tar manual.</remarks>
internal readonly struct TarHeader(byte[] block)
{
    public const int Length = 512;
    public const char ExtendedType = 'x';

    private const int TypeOffset = 156;

    private static readonly Range SizeField = 124..136;
    private static readonly Range ChecksumField = 148..156;
    private static readonly Range MagicField = 257..265;

    public byte[] Block => block;

    public bool IsEnd => !block.AsSpan().ContainsAnyExcept((byte)0);

    public bool IsValid => ParseNumber(block.AsSpan(ChecksumField)) == Sum(block) && ParseNumber(block.AsSpan(SizeField)) is not null;

    public char Type => (char)block[TypeOffset];

    public long Size => ParseNumber(block.AsSpan(SizeField)) ?? 0;

    public string Path
    {
        get
        {
            string prefix = block.AsSpan(MagicField).SequenceEqual(PosixMagic) ? ParseText(block.AsSpan(345..500)) : "";
            string name = ParseText(block.AsSpan(..100));
            return prefix.Length > 0 ? $"{prefix}/{name}" : name;
        }
    }

    public string LinkTarget => ParseText(block.AsSpan(157..257));

    /// <summary>Gets whether a block that lists more of a sparse file's holes follows.</summary>
    public bool HasSparseBlock => Type == 'S' && block[482] != 0;

    private static ReadOnlySpan<byte> PosixMagic => "ustar\000"u8;

    public static long Pad(long length) => length + (-length & (Length - 1));

    public static string ParseText(ReadOnlySpan<byte> field)
    {
        int end = field.IndexOf((byte)0);
        return Encoding.Latin1.GetString(end < 0 ? field : field[..end]);
    }

    /// <summary>Creates the header for pax records of this size.</summary>
    public static TarHeader CreateExtended(int size)
    {
        byte[] block = new byte[Length];
        "./PaxHeaders/entry"u8.CopyTo(block);
        Encoding.ASCII.GetBytes(Convert.ToString(size, 8).PadLeft(11, '0'), block.AsSpan(SizeField));
        block[TypeOffset] = (byte)ExtendedType;
        PosixMagic.CopyTo(block.AsSpan(MagicField));
        Encoding.ASCII.GetBytes(Convert.ToString(Sum(block), 8).PadLeft(7, '0'), block.AsSpan(ChecksumField));
        return new TarHeader(block);
    }

    // The checksum counts its own field as spaces.
    private static long Sum(ReadOnlySpan<byte> block)
    {
        long sum = 0;
        for (int i = 0; i < Length; i++)
        {
            sum += i >= ChecksumField.Start.Value && i < ChecksumField.End.Value ? ' ' : block[i];
        }

        return sum;
    }

    // GNU tar writes what doesn't fit in octal as a big-endian number, after a marker.
    private static long? ParseNumber(ReadOnlySpan<byte> field)
    {
        if (field[0] == 0x80)
        {
            long wide = BinaryPrimitives.ReadInt64BigEndian(field[^sizeof(long)..]);
            return wide is >= 0 and <= long.MaxValue / 2 ? wide : null;
        }

        ReadOnlySpan<byte> digits = field.Trim(" \0"u8);
        if (digits.ContainsAnyExceptInRange((byte)'0', (byte)'7'))
        {
            return null;
        }

        return digits.IsEmpty ? 0 : Convert.ToInt64(Encoding.ASCII.GetString(digits), 8);
    }
}
