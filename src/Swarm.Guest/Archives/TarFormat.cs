// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Guest;

/// <summary>The layout of a tar header, and the pax keywords in use. See pax(1p), and "Sparse Formats" in the GNU tar manual.</summary>
internal static class TarFormat
{
    public const int BlockBytes = 512;
    public const int TypeOffset = 156;
    public const byte ExtendedType = (byte)'x';
    public const int MaxExtendedBytes = 64 << 20;

    public const string AttributePrefix = "SCHILY.xattr.";
    public const string NamesKey = "SWARM.names";
    public const string SparseMajorKey = "GNU.sparse.major";
    public const string SparseNameKey = "GNU.sparse.name";
    public const string SparseLengthKey = "GNU.sparse.realsize";

    public static Range Name => ..100;

    public static Range Mode => 100..108;

    public static Range User => 108..116;

    public static Range Group => 116..124;

    public static Range Size => 124..136;

    public static Range Time => 136..148;

    public static Range Checksum => 148..156;

    public static Range Link => 157..257;

    public static Range Magic => 257..265;

    public static Range Major => 329..337;

    public static Range Minor => 337..345;

    public static Range Prefix => 345..500;

    public static ReadOnlySpan<byte> PosixMagic => "ustar\000"u8;

    public static int GetPadding(long length) => (int)(-length & (BlockBytes - 1));

    /// <summary>Adds up a header's bytes, with spaces in place of its checksum.</summary>
    public static long Sum(ReadOnlySpan<byte> header)
    {
        int sum = 0;
        foreach (byte value in header)
        {
            sum += value;
        }

        foreach (byte value in header[Checksum])
        {
            sum += ' ' - value;
        }

        return sum;
    }

    public static GuestException Invalid(string why) => new(GuestError.InvalidArgument, $"cannot restore the archive: {why}");
}
