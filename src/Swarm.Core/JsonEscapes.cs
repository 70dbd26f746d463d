// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text;

namespace Swarm.Core.Internal;

/// <summary>Shortens JSON by removing the escapes that only HTML needs. Thread-safe.</summary>
internal static class JsonEscapes
{
    private const int EscapeLength = 6;

    /// <summary>Removes those escapes in place, and returns the part of the array that is still used.</summary>
    public static ReadOnlyMemory<byte> Remove(byte[] data)
    {
        int read = data.AsSpan().IndexOf("\\u"u8) < 0 ? data.Length : 0;
        int written = read;
        while (read < data.Length)
        {
            // Unescaping in place is safe because each replacement is shorter than its escape sequence.
            if (TryReadEscape(data.AsSpan(read), out Rune letter))
            {
                read += EscapeLength * letter.Utf16SequenceLength;
                if (letter.Value is '"' or '\\')
                {
                    data[written++] = (byte)'\\';
                }

                written += letter.EncodeToUtf8(data.AsSpan(written));
                continue;
            }

            if (data[read] == '\\')
            {
                data[written++] = data[read++];
            }

            data[written++] = data[read++];
        }

        return data.AsMemory(0, written);
    }

    // Control characters and lone surrogates must stay escaped.
    private static bool TryReadEscape(ReadOnlySpan<byte> json, out Rune letter)
    {
        letter = default;
        if (ReadEscape(json) is not (>= ' ' and var first))
        {
            return false;
        }

        return Rune.TryCreate(first, out letter)
            || (ReadEscape(json[EscapeLength..]) is { } second && Rune.TryCreate(first, second, out letter));
    }

    private static char? ReadEscape(ReadOnlySpan<byte> json) =>
        json.Length >= EscapeLength
        && json.StartsWith("\\u"u8)
        && ushort.TryParse(json[2..EscapeLength], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ushort code)
            ? (char)code
            : null;
}
