// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using System.Text.Unicode;
using Google.Protobuf;

namespace Swarm.Core.Internal;

/// <summary>Rejects text with half of a surrogate pair, which UTF-8 encoders silently replace with U+FFFD. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class LoneSurrogates
{
    private const string Problem = "has a lone surrogate, which UTF-8 can't store. Keep pairs whole, and use byte[] for binary data.";

    /// <summary>Encodes a string as UTF-8.</summary>
    /// <exception cref="ArgumentException">The string is null, or has a lone surrogate.</exception>
    public static byte[] ToUtf8(string text, [CallerArgumentExpression(nameof(text))] string? name = null)
    {
        ArgumentNullException.ThrowIfNull(text, name);
        return Utf16.IsValid(text) ? Encoding.UTF8.GetBytes(text) : throw new ArgumentException($"The text {Problem}", name);
    }

    /// <summary>Checks a string.</summary>
    /// <param name="text">The string.</param>
    /// <param name="subject">How the error message starts, such as "The path".</param>
    /// <exception cref="ArgumentException">The string has a lone surrogate.</exception>
    public static void Reject(ReadOnlySpan<char> text, string subject)
    {
        if (!Utf16.IsValid(text))
        {
            throw new ArgumentException($"{subject} {Problem}");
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

    /// <summary>Checks every string in a Protobuf message.</summary>
    /// <exception cref="SwarmException">The message has a lone surrogate (InvalidArgument).</exception>
    public static void Reject(IMessage message)
    {
        // Loading a descriptor is slow, so only messages that may have changed are parsed again.
        byte[] data = message.ToByteArray();
        if (data.AsSpan().IndexOf("\uFFFD"u8) >= 0 && !message.Descriptor.Parser.ParseFrom(data).Equals(message))
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, $"a name, label, argument or other string {Problem}");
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
