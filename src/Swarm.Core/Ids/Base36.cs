// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.ComponentModel;

namespace Swarm.Core.Internal;

/// <summary>Formats numbers in base 36, using the digits 0–9 and a–z.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class Base36
{
    private const string Digits = "0123456789abcdefghijklmnopqrstuvwxyz";

    // 36⁶ is the largest power of 36 that fits in a uint.
    private const uint Chunk = 36u * 36 * 36 * 36 * 36 * 36;
    private const int ChunkDigits = 6;

    /// <summary>Formats an integer as a base-36 string.</summary>
    /// <param name="bytes">An unsigned big-endian integer.</param>
    /// <param name="width">The minimum number of digits. Shorter numbers are padded with leading zeros.</param>
    /// <returns>The digits.</returns>
    public static string Format(ReadOnlySpan<byte> bytes, int width)
    {
        // Two digits per byte are always enough.
        char[] digits = new char[Math.Max(width, 2 * bytes.Length)];
        Write(bytes, digits);
        int start = 0;
        while (digits.Length - start > width && digits[start] == '0')
        {
            start++;
        }

        return new string(digits, start, digits.Length - start);
    }

    /// <summary>Writes a number with leading zeros.</summary>
    /// <param name="bytes">An unsigned big-endian integer.</param>
    /// <param name="destination">The output buffer. If it is too short, the most significant digits are dropped.</param>
    internal static void Write(ReadOnlySpan<byte> bytes, Span<char> destination)
    {
        int words = (bytes.Length + 3) / 4;
        Span<uint> number = words <= 16 ? stackalloc uint[words] : new uint[words];
        for (int i = words - 1, end = bytes.Length; i >= 0; i--, end -= 4)
        {
            number[i] = end >= 4 ? BinaryPrimitives.ReadUInt32BigEndian(bytes[(end - 4)..]) : ReadFirst(bytes[..end]);
        }

        // Long division: each pass yields the six least significant remaining digits.
        int at = destination.Length;
        while (at > 0)
        {
            ulong rest = 0;
            for (int i = 0; i < number.Length; i++)
            {
                ulong value = (rest << 32) | number[i];
                number[i] = (uint)(value / Chunk);
                rest = value % Chunk;
            }

            for (int i = 0; i < ChunkDigits && at > 0; i++, rest /= 36)
            {
                destination[--at] = Digits[(int)(rest % 36)];
            }
        }
    }

    private static uint ReadFirst(ReadOnlySpan<byte> bytes)
    {
        uint value = 0;
        foreach (byte b in bytes)
        {
            value = (value << 8) | b;
        }

        return value;
    }
}
