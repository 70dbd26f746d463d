// SPDX-License-Identifier: Apache-2.0
using System.Text;

namespace Swarm.Networking.Dns;

/// <summary>
/// A possibly compressed name within a DNS message, read and compared in place. Comparisons ignore ASCII case (RFC 4343).
/// </summary>
internal readonly ref struct DnsName
{
    /// <summary>
    /// The maximum encoded length of a name in bytes, including label length prefixes and the terminating zero (RFC 1035 §2.3.4).
    /// </summary>
    internal const int MaxBytes = 255;

    private const int MaxLabelBytes = 63;
    private const int Pointer = 0xC0;

    // A 255-byte name has at most 127 labels, so it never needs more pointers. Pointers can't loop, but without this cap, thousands of
    // names with long pointer chains would be expensive to parse.
    private const int MaxPointers = 127;

    private readonly ReadOnlySpan<byte> _message;
    private readonly int _start;

    internal DnsName(ReadOnlySpan<byte> message, int start)
    {
        _message = message;
        _start = start;
    }

    /// <summary>Whether this is the root, which has no labels.</summary>
    internal bool IsRoot
    {
        get
        {
            int at = _start;
            return NextLabel(_message, ref at).IsEmpty;
        }
    }

    /// <summary>Creates a name from a string.</summary>
    /// <param name="text">
    /// Dot-separated labels of 1 to 63 visible ASCII characters, such as <c>web.backend</c>. A trailing dot is allowed, but backslashes are
    /// not.
    /// </param>
    /// <returns>The name, backed by a new buffer.</returns>
    /// <exception cref="ArgumentException">The name is invalid or too long.</exception>
    public static DnsName Create(string text) => new(Encode(text), 0);

    /// <summary>Checks whether a string is a valid name for <see cref="Create"/>.</summary>
    public static bool IsValid(string text) => text is not null && TryEncode(text) is not null;

    /// <summary>Compares two names case-insensitively. They may belong to different messages.</summary>
    /// <returns>True if the names are equal.</returns>
    internal bool Matches(DnsName other)
    {
        int position = _start,
            otherPosition = other._start;
        while (true)
        {
            ReadOnlySpan<byte> label = NextLabel(_message, ref position);
            if (!AreSame(label, NextLabel(other._message, ref otherPosition)))
            {
                return false;
            }

            if (label.IsEmpty)
            {
                return true;
            }
        }
    }

    /// <summary>Formats the name without a trailing dot. Nonprintable bytes are written as decimal escapes (RFC 1035 §5.1).</summary>
    /// <returns>The formatted name, or "." for the root.</returns>
    public override string ToString()
    {
        var text = new StringBuilder();
        int at = _start;
        for (ReadOnlySpan<byte> label = NextLabel(_message, ref at); !label.IsEmpty; label = NextLabel(_message, ref at))
        {
            text.Append(text.Length > 0 ? "." : "");
            foreach (byte b in label)
            {
                if (b is (byte)'.' or (byte)'\\')
                {
                    text.Append('\\').Append((char)b);
                }
                else if (b is > 0x20 and < 0x7F)
                {
                    text.Append((char)b);
                }
                else
                {
                    text.Append('\\').Append(b.ToString("D3", null));
                }
            }
        }

        return text.Length > 0 ? text.ToString() : ".";
    }

    /// <summary>
    /// Reads a name and advances the offset past it. Returns false if the name is truncated, is too long, or has an invalid pointer.
    /// </summary>
    internal static bool TryRead(ReadOnlySpan<byte> message, scoped ref int offset, out DnsName name)
    {
        name = new DnsName(message, offset);
        int at = offset,
            end = -1,
            bytes = 1,
            pointers = 0;
        int start = offset,
            limit = message.Length;
        while ((uint)at < (uint)limit)
        {
            int length = message[at];
            if (length == 0)
            {
                offset = end < 0 ? at + 1 : end;
                return true;
            }

            if (length <= MaxLabelBytes)
            {
                at += length + 1;
                bytes += length + 1;
                if (bytes > MaxBytes)
                {
                    return false;
                }
            }
            else if (length >= Pointer && at + 1 < limit)
            {
                // A pointer's target must end before the segment containing the pointer, which rules out loops (RFC 1035 §4.1.4).
                end = end < 0 ? at + 2 : end;
                at = ((length & ~Pointer) << 8) | message[at + 1];
                if (at >= start || at < DnsMessage.HeaderBytes || ++pointers > MaxPointers)
                {
                    return false;
                }

                limit = start;
                start = at;
            }
            else
            {
                return false;
            }
        }

        return false;
    }

    /// <summary>
    /// Returns the next label and advances past it, or returns an empty label at the end. The name must already be validated.
    /// </summary>
    internal static ReadOnlySpan<byte> NextLabel(ReadOnlySpan<byte> message, ref int at)
    {
        while ((uint)at < (uint)message.Length)
        {
            int length = message[at];
            if (length < Pointer)
            {
                ReadOnlySpan<byte> label = message.Slice(at + 1, length);
                at += length + 1;
                return label;
            }

            at = ((length & ~Pointer) << 8) | message[at + 1];
        }

        return default;
    }

    /// <summary>Encodes a name in wire format, including the terminating zero.</summary>
    internal static byte[] Encode(string text)
    {
        return TryEncode(text)
            ?? throw new ArgumentException(
                $"'{text}' is not a valid DNS name. Use labels of 1 to 63 visible ASCII characters, separated by dots, up to 253 characters in total.",
                nameof(text)
            );
    }

    /// <summary>Exposes the containing message and the name's offset so that <see cref="DnsWriter"/> can copy it.</summary>
    internal void Deconstruct(out ReadOnlySpan<byte> message, out int start)
    {
        message = _message;
        start = _start;
    }

    private static byte[]? TryEncode(string text)
    {
        ReadOnlySpan<char> rest = text.EndsWith('.') ? text.AsSpan(0, text.Length - 1) : text;
        if (rest.IsEmpty)
        {
            return text.Length > 0 ? [0] : null;
        }

        if (rest.Length > MaxBytes - 2 || rest.ContainsAnyExceptInRange('!', '~') || rest.Contains('\\'))
        {
            return null;
        }

        byte[] name = new byte[rest.Length + 2];
        int at = 0;
        foreach (Range part in rest.Split('.'))
        {
            ReadOnlySpan<char> label = rest[part];
            if (label.Length is 0 or > MaxLabelBytes)
            {
                return null;
            }

            name[at++] = (byte)label.Length;
            at += Encoding.ASCII.GetBytes(label, name.AsSpan(at));
        }

        return name;
    }

    private static bool AreSame(ReadOnlySpan<byte> one, ReadOnlySpan<byte> other)
    {
        if (one.Length != other.Length)
        {
            return false;
        }

        for (int i = 0; i < one.Length; i++)
        {
            int difference = one[i] ^ other[i];
            if (difference != 0 && (difference != 0x20 || !char.IsAsciiLetter((char)one[i])))
            {
                return false;
            }
        }

        return true;
    }
}
