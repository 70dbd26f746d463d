// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Globalization;
using System.Text.Encodings.Web;

namespace Swarm.EngineApi.Json;

/// <summary>
/// Escapes JSON strings exactly as Docker does. Users see the escaping because <c>docker node inspect</c> prints responses verbatim.
/// </summary>
/// <remarks>
/// The built-in .NET encoders also escape non-ASCII spaces, emoji and more. Go escapes only quotes, backslashes, control characters, U+2028
/// and U+2029 (see appendString in encoding/json).
/// </remarks>
internal sealed class GoJsonEncoder : JavaScriptEncoder
{
    private readonly SearchValues<char> _escaped;

    private GoJsonEncoder(string alsoEscaped)
    {
        char[] escaped = [.. Enumerable.Range(0, ' ').Select(static c => (char)c), '"', '\\', '\u2028', '\u2029', .. alsoEscaped];
        _escaped = SearchValues.Create(escaped);
    }

    /// <summary>Gets the encoder for regular responses.</summary>
    public static GoJsonEncoder Plain { get; } = new("");

    /// <summary>Gets the event stream encoder, which also escapes HTML special characters.</summary>
    public static GoJsonEncoder Html { get; } = new("<>&");

    public override int MaxOutputCharactersPerInputCharacter => 6;

    public override bool WillEncode(int unicodeScalar) => unicodeScalar <= char.MaxValue && _escaped.Contains((char)unicodeScalar);

    public override unsafe int FindFirstCharacterToEncode(char* text, int textLength)
    {
        var characters = new ReadOnlySpan<char>(text, textLength);
        int escaped = characters.IndexOfAny(_escaped);
        int invalid = FindInvalid(escaped < 0 ? characters : characters[..escaped]);
        return invalid < 0 ? escaped : invalid;
    }

    public override unsafe bool TryEncodeUnicodeScalar(int unicodeScalar, char* buffer, int bufferLength, out int numberOfCharactersWritten)
    {
        var output = new Span<char>(buffer, bufferLength);
        char letter = unicodeScalar switch
        {
            '"' => '"',
            '\\' => '\\',
            '\b' => 'b',
            '\f' => 'f',
            '\n' => 'n',
            '\r' => 'r',
            '\t' => 't',
            _ => '\0',
        };
        return letter == '\0'
            ? output.TryWrite(CultureInfo.InvariantCulture, $"\\u{unicodeScalar:x4}", out numberOfCharactersWritten)
            : output.TryWrite(CultureInfo.InvariantCulture, $"\\{letter}", out numberOfCharactersWritten);
    }

    // Lone surrogates are invalid and are encoded as the replacement character.
    private static int FindInvalid(ReadOnlySpan<char> characters)
    {
        int start = 0;
        while (characters[start..].IndexOfAnyInRange('\uD800', '\uDFFF') is >= 0 and var offset)
        {
            int at = start + offset;
            if (at + 1 == characters.Length || !char.IsSurrogatePair(characters[at], characters[at + 1]))
            {
                return at;
            }

            start = at + 2;
        }

        return -1;
    }
}
