// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Collections;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Swarm.EngineApi.Http;

namespace Swarm.EngineApi.Json;

/// <summary>
/// Reads and writes the JSON texts of the Engine API. The output has the same bytes as Docker's output: order of the properties, escapes,
/// and a line end.
/// </summary>
/// <remarks>Add each new request or response to <see cref="DockerJson"/>.</remarks>
internal static class EngineJson
{
    /// <summary>The content type of requests and responses. Clients compare it, so it has no character set.</summary>
    public const string ContentType = "application/json";

    private static readonly JsonWriterOptions PlainText = new() { Encoder = GoJsonEncoder.Plain, SkipValidation = true };
    private static readonly JsonWriterOptions HtmlText = new() { Encoder = GoJsonEncoder.Html, SkipValidation = true };

    /// <summary>Gets the options for all messages.</summary>
    public static JsonSerializerOptions Options { get; } = CreateOptions(DockerJson.Default);

    /// <summary>Creates options for messages.</summary>
    /// <param name="types">The contexts of the messages.</param>
    public static JsonSerializerOptions CreateOptions(IJsonTypeInfoResolver types)
    {
        var options = new JsonSerializerOptions
        {
            Encoder = GoJsonEncoder.Plain,
            PropertyNameCaseInsensitive = true,
            TypeInfoResolver = types.WithAddedModifier(OmitEmptyAttribute.Apply).WithAddedModifier(RemoveNullItems),
            Converters =
            {
                new GoTextConverter(),
                new GoMapConverter(),
                new GoFloatConverter(),
                new NullAsDefaultConverter<bool>(JsonMetadataServices.BooleanConverter),
                new NullAsDefaultConverter<int>(JsonMetadataServices.Int32Converter),
                new NullAsDefaultConverter<uint>(JsonMetadataServices.UInt32Converter),
                new NullAsDefaultConverter<long>(JsonMetadataServices.Int64Converter),
                new NullAsDefaultConverter<ulong>(JsonMetadataServices.UInt64Converter),
            },
        };
        options.MakeReadOnly();
        return options;
    }

    /// <summary>Writes a message and a line end.</summary>
    /// <typeparam name="T">The type of the message. A context must contain it.</typeparam>
    /// <param name="escapesHtml">True to also escape the special characters of HTML, as Docker does in the events stream only.</param>
    public static ReadOnlyMemory<byte> Write<T>(T message, bool escapesHtml = false)
    {
        var output = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(output, escapesHtml ? HtmlText : PlainText))
        {
            JsonSerializer.Serialize(writer, message, TypeOf<T>());
        }

        output.Write("\n"u8);
        return output.WrittenMemory;
    }

    /// <summary>Converts a message, to add it to a list with objects of the node's engine.</summary>
    /// <typeparam name="T">The type of the message. A context must contain it.</typeparam>
    public static JsonElement ToElement<T>(T message) => JsonSerializer.SerializeToElement(message, TypeOf<T>());

    /// <summary>Reads a message. Unknown properties are ignored, and names match in any case, as in Go.</summary>
    /// <typeparam name="T">The type of the message. A context must contain it.</typeparam>
    /// <returns>The message. A new one if the text is <c>null</c>.</returns>
    /// <exception cref="EngineApiException">The text is not valid.</exception>
    public static T Read<T>(ReadOnlySpan<byte> text)
        where T : class, new()
    {
        try
        {
            return JsonSerializer.Deserialize(text, TypeOf<T>()) ?? new T();
        }
        catch (JsonException e)
        {
            throw EngineApiException.BadRequest(GoJsonErrors.Describe(e, text, TypeOf<T>()));
        }
    }

    private static JsonTypeInfo<T> TypeOf<T>() => (JsonTypeInfo<T>)Options.GetTypeInfo(typeof(T));

    // Clients can send null in place of an object in a list. So the lists of received messages never contain null.
    private static void RemoveNullItems(JsonTypeInfo type)
    {
        if (type is { Kind: JsonTypeInfoKind.Enumerable, ElementType: { IsClass: true, IsGenericType: false } })
        {
            type.OnDeserialized = static list =>
            {
                var items = (IList)list;
                if (items.Contains(null))
                {
                    object[] kept = [.. items.OfType<object>()];
                    items.Clear();
                    Array.ForEach(kept, item => items.Add(item));
                }
            };
        }
    }
}

/// <summary>Writes labels and options in the order of their names, as Go does. Reads null values as empty texts.</summary>
internal sealed class GoMapConverter : JsonConverter<Dictionary<string, string>>
{
    public override Dictionary<string, string> Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        if (reader.TokenType != JsonTokenType.StartObject)
        {
            // The library adds the message.
            throw new JsonException();
        }

        var map = new Dictionary<string, string>(StringComparer.Ordinal);
        while (reader.Read() && reader.TokenType != JsonTokenType.EndObject)
        {
            string name = reader.GetString()!;
            reader.Read();
            map[name] = reader.GetString() ?? "";
        }

        return map;
    }

    public override void Write(Utf8JsonWriter writer, Dictionary<string, string> value, JsonSerializerOptions options)
    {
        writer.WriteStartObject();
        foreach ((string name, string text) in value.OrderBy(static item => item.Key, StringComparer.Ordinal))
        {
            writer.WriteString(name, text);
        }

        writer.WriteEndObject();
    }
}

/// <summary>Reads null as an empty text, as Go does. So the texts of received messages are never null.</summary>
internal sealed class GoTextConverter : JsonConverter<string>
{
    public override bool HandleNull => true;

    public override string Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => reader.GetString() ?? "";

    public override void Write(Utf8JsonWriter writer, string value, JsonSerializerOptions options) => writer.WriteStringValue(value);

    public override string ReadAsPropertyName(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        reader.GetString()!;

    public override void WriteAsPropertyName(Utf8JsonWriter writer, string value, JsonSerializerOptions options) =>
        writer.WritePropertyName(value);
}

/// <summary>Writes numbers with a fraction in the form of Go: 0.00001, not 1E-05. Reads null as 0.</summary>
internal sealed class GoFloatConverter : JsonConverter<float>
{
    public override bool HandleNull => true;

    /// <summary>Formats a number.</summary>
    public static string Format(float value)
    {
        // Both languages use the fewest digits that identify the number. Go uses exponents only outside of this range.
        string text = value.ToString(CultureInfo.InvariantCulture);
        return value == 0 || MathF.Abs(value) is >= 1e-6f and < 1e21f
            ? decimal.Parse(text, NumberStyles.Float, CultureInfo.InvariantCulture).ToString(CultureInfo.InvariantCulture)
            : text.Replace("E-0", "e-", StringComparison.Ordinal).Replace('E', 'e');
    }

    public override float Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        reader.TokenType == JsonTokenType.Null ? 0 : reader.GetSingle();

    public override void Write(Utf8JsonWriter writer, float value, JsonSerializerOptions options) => writer.WriteRawValue(Format(value));
}

/// <summary>
/// Reads null as the default value, as Go does. Many clients send null for values that they do not set.
/// </summary>
/// <param name="values">Reads and writes all other values.</param>
internal sealed class NullAsDefaultConverter<T>(JsonConverter<T> values) : JsonConverter<T>
    where T : struct
{
    public override bool HandleNull => true;

    public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        reader.TokenType == JsonTokenType.Null ? default : values.Read(ref reader, typeToConvert, options);

    public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) => values.Write(writer, value, options);
}
