// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.ComponentModel;

namespace Swarm.Core.Internal;

/// <summary>Creates and checks the text of ids.</summary>
/// <remarks>
/// An id is made from 17 random bytes. The top bit is set, and the bytes are written as a number with 27 digits in base 36. The id has the
/// digits 2 to 26. The first digit is left out, because the top bit makes it nearly always the same.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class SwarmId
{
    /// <summary>The number of characters in an id.</summary>
    public const int Length = 25;

    /// <summary>The number of random bytes for an id.</summary>
    public const int RandomBytes = 17;

    /// <summary>The number of characters at the end of an id that can contain an ascending number.</summary>
    internal const int OrderLength = 8;

    /// <summary>Creates an id from random bytes.</summary>
    /// <param name="random">Exactly <see cref="RandomBytes"/> bytes, big-endian.</param>
    /// <returns>25 digits and lower-case letters.</returns>
    /// <exception cref="ArgumentException">The length is wrong.</exception>
    public static string Format(ReadOnlySpan<byte> random)
    {
        Span<char> digits = stackalloc char[Length + 2];
        return new string(Write(random, digits));
    }

    /// <summary>
    /// Creates an id that ends with a number. The ids of consecutive numbers have similar ends, but different first characters.
    /// </summary>
    /// <remarks>
    /// The store orders objects by the ends of their ids. With ascending numbers, new objects are side by side. People type the first
    /// characters, so these stay random.
    /// </remarks>
    /// <param name="random">Exactly <see cref="RandomBytes"/> bytes, big-endian.</param>
    /// <param name="order">The number. The id contains its last <see cref="OrderLength"/> digits in base 36.</param>
    /// <returns>25 digits and lower-case letters.</returns>
    /// <exception cref="ArgumentException">The length is wrong.</exception>
    public static string Format(ReadOnlySpan<byte> random, ulong order)
    {
        Span<char> digits = stackalloc char[Length + 2];
        Span<char> id = Write(random, digits);
        Span<byte> number = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(number, order);
        Base36.Write(number, id[^OrderLength..]);
        return new string(id);
    }

    // Writes all 27 digits, and returns the 25 digits of the id.
    private static Span<char> Write(ReadOnlySpan<byte> random, Span<char> digits)
    {
        if (random.Length != RandomBytes)
        {
            throw new ArgumentException($"An id needs {RandomBytes} random bytes, not {random.Length}.", nameof(random));
        }

        Span<byte> bytes = stackalloc byte[RandomBytes];
        random.CopyTo(bytes);
        bytes[0] |= 0x80;
        Base36.Write(bytes, digits);
        return digits[1..(Length + 1)];
    }
}
