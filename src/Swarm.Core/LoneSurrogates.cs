// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using System.Text.Unicode;

namespace Swarm.Core.Internal;

/// <summary>Rejects text with half of a surrogate pair, which UTF-8 encoders silently replace with U+FFFD. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class LoneSurrogates
{
    /// <summary>Checks a string.</summary>
    /// <param name="text">The string.</param>
    /// <param name="subject">How the error message starts, such as "The header 'a'".</param>
    /// <exception cref="ArgumentException">The string has a lone surrogate.</exception>
    public static void Reject(ReadOnlySpan<char> text, string subject)
    {
        if (!Utf16.IsValid(text))
        {
            throw new ArgumentException(
                $"{subject} has a lone surrogate, which UTF-8 can't store. Keep pairs whole, and use byte[] for binary data."
            );
        }
    }

    /// <summary>Checks every string and character that a value serializes.</summary>
    /// <param name="value">The value.</param>
    /// <param name="data">The JSON that <paramref name="value"/> was serialized to.</param>
    /// <param name="json">The value's contract.</param>
    /// <exception cref="ArgumentException">The value has a lone surrogate.</exception>
    public static void Reject<T>(T value, ReadOnlySpan<byte> data, JsonTypeInfo<T> json)
    {
        ArgumentNullException.ThrowIfNull(json);

        // The JSON can't tell a replacement from a U+FFFD in the value, so only such values are serialized again.
        if (data.IndexOf(@"\uFFFD"u8) >= 0)
        {
            JsonWriterOptions options = new() { Encoder = new CheckingEncoder($"This {typeof(T).Name}"), MaxDepth = json.Options.MaxDepth };
            using var writer = new Utf8JsonWriter(Stream.Null, options);
            JsonSerializer.Serialize(writer, value, json);
        }
    }

    // Unlike a converter, an encoder also sees the strings that the application's converters write. Its output is discarded.
    private sealed class CheckingEncoder(string subject) : JavaScriptEncoder
    {
        public override int MaxOutputCharactersPerInputCharacter => 1;

        public override bool WillEncode(int unicodeScalar) => false;

        public override int FindFirstCharacterToEncodeUtf8(ReadOnlySpan<byte> utf8Text) => -1;

        public override unsafe int FindFirstCharacterToEncode(char* text, int textLength)
        {
            Reject(new ReadOnlySpan<char>(text, textLength), subject);
            return -1;
        }

        public override unsafe bool TryEncodeUnicodeScalar(int unicodeScalar, char* buffer, int bufferLength, out int written) =>
            throw new NotSupportedException("This encoder escapes nothing.");
    }
}
