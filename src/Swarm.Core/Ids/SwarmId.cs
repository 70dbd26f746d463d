// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.ComponentModel;

namespace Swarm.Core.Internal;

/// <summary>Formats IDs, and the parts of join tokens, in base 36: the digits 0–9 and a–z.</summary>
/// <remarks>
/// An ID is built from 17 random bytes by setting the top bit, formatting them as a 27-digit base-36 number and taking digits 2 to 26. The
/// first digit is dropped because the top bit makes it nearly constant.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class SwarmId
{
    /// <summary>The number of characters in an ID.</summary>
    public const int Length = 25;

    /// <summary>The number of random bytes needed for an ID.</summary>
    public const int RandomBytes = 17;

    /// <summary>The number of trailing characters in an ID that can hold a sequence number.</summary>
    internal const int OrderLength = 8;

    private const string Digits = "0123456789abcdefghijklmnopqrstuvwxyz";

    // 36⁶ is the largest power of 36 that fits in a uint.
    private const uint Chunk = 36u * 36 * 36 * 36 * 36 * 36;
    private const int ChunkDigits = 6;

    /// <summary>Creates an ID from random bytes.</summary>
    /// <param name="random">Exactly <see cref="RandomBytes"/> bytes, big-endian.</param>
    /// <returns>A string of 25 digits and lowercase letters.</returns>
    /// <exception cref="ArgumentException"><c>random</c> has the wrong length.</exception>
    public static string Format(ReadOnlySpan<byte> random)
    {
        Span<char> digits = stackalloc char[Length + 2];
        return new string(Write(random, digits));
    }

    /// <summary>Creates an ID that has a random prefix and ends in a sequence number.</summary>
    /// <remarks>
    /// The store orders objects by ID suffix, so ascending sequence numbers keep new objects adjacent. The prefix stays random because
    /// users type it to abbreviate an ID.
    /// </remarks>
    /// <param name="random">Exactly <see cref="RandomBytes"/> bytes, big-endian.</param>
    /// <param name="order">The sequence number. Only its last <see cref="OrderLength"/> base-36 digits are used.</param>
    /// <returns>A string of 25 digits and lowercase letters.</returns>
    /// <exception cref="ArgumentException"><c>random</c> has the wrong length.</exception>
    public static string Format(ReadOnlySpan<byte> random, ulong order)
    {
        Span<char> digits = stackalloc char[Length + 2];
        Span<char> id = Write(random, digits);
        Span<byte> number = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(number, order);
        WriteBase36(number, id[^OrderLength..]);
        return new string(id);
    }

    /// <summary>Formats an integer as a base-36 string.</summary>
    /// <param name="bytes">An unsigned big-endian integer.</param>
    /// <param name="width">The minimum number of digits. Shorter numbers are padded with leading zeros.</param>
    /// <returns>The digits.</returns>
    public static string FormatBase36(ReadOnlySpan<byte> bytes, int width)
    {
        // Two digits per byte are always enough.
        char[] digits = new char[Math.Max(width, 2 * bytes.Length)];
        WriteBase36(bytes, digits);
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
    private static void WriteBase36(ReadOnlySpan<byte> bytes, Span<char> destination)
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

    // Writes all 27 digits and returns the 25 that form the ID.
    private static Span<char> Write(ReadOnlySpan<byte> random, Span<char> digits)
    {
        if (random.Length != RandomBytes)
        {
            throw new ArgumentException($"An ID requires {RandomBytes} random bytes, not {random.Length}.", nameof(random));
        }

        Span<byte> bytes = stackalloc byte[RandomBytes];
        random.CopyTo(bytes);
        bytes[0] |= 0x80;
        WriteBase36(bytes, digits);
        return digits[1..(Length + 1)];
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
