// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.ComponentModel;

namespace Swarm.Core.Internal;

/// <summary>Formats IDs as strings.</summary>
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
        Base36.Write(number, id[^OrderLength..]);
        return new string(id);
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
        Base36.Write(bytes, digits);
        return digits[1..(Length + 1)];
    }
}
