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
/// Reads and writes Engine API JSON. The output matches Docker's byte for byte, including property order, escaping and the trailing
/// newline.
/// </summary>
/// <remarks>Register new request and response types in <see cref="DockerJson"/>.</remarks>
internal static class EngineJson
{
    /// <summary>The request and response content type. It omits the charset because clients compare it exactly.</summary>
    public const string ContentType = "application/json";

    private static readonly JsonWriterOptions PlainText = new() { Encoder = GoJsonEncoder.Plain, SkipValidation = true };
    private static readonly JsonWriterOptions HtmlText = new() { Encoder = GoJsonEncoder.Html, SkipValidation = true };

    /// <summary>Gets the shared serializer options.</summary>
    public static JsonSerializerOptions Options { get; } = CreateOptions(DockerJson.Default);

    /// <summary>Creates Docker-compatible serializer options.</summary>
    /// <param name="types">The resolver for the message types.</param>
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

    /// <summary>Serializes a message, followed by a newline.</summary>
    /// <typeparam name="T">The message type, which must be registered in the serializer context.</typeparam>
    /// <param name="escapesHtml">True to also escape HTML special characters, which Docker does only in the event stream.</param>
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

    /// <summary>Converts a message to a JSON element so that it can be merged with engine results.</summary>
    /// <typeparam name="T">The message type, which must be registered in the serializer context.</typeparam>
    public static JsonElement ToElement<T>(T message) => JsonSerializer.SerializeToElement(message, TypeOf<T>());

    /// <summary>Deserializes a message. As in Go, unknown properties are ignored and names are case-insensitive.</summary>
    /// <typeparam name="T">The message type, which must be registered in the serializer context.</typeparam>
    /// <returns>The message, or a default instance if the JSON is <c>null</c>.</returns>
    /// <exception cref="EngineApiException">The JSON is invalid.</exception>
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

    private static JsonTypeInfo<T> TypeOf<T>() => Options.GetTypeInfo<T>();

    // Clients may send null list elements. Drop them so that handlers never see one.
    private static void RemoveNullItems(JsonTypeInfo type)
    {
        if (type.Kind == JsonTypeInfoKind.Enumerable && type.ElementType is { } element && element.IsClass && !element.IsGenericType)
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

/// <summary>Writes labels and options sorted by key, as Go does, and reads null values as empty strings.</summary>
internal sealed class GoMapConverter : JsonConverter<Dictionary<string, string>>
{
    public override Dictionary<string, string> Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        if (reader.TokenType != JsonTokenType.StartObject)
        {
            // The serializer fills in the message.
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

/// <summary>Reads null as an empty string, as Go does, so that deserialized strings are never null.</summary>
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

/// <summary>Writes floats in Go's format (0.00001 rather than 1E-05) and reads null as 0.</summary>
internal sealed class GoFloatConverter : JsonConverter<float>
{
    public override bool HandleNull => true;

    /// <summary>Formats a number.</summary>
    public static string Format(float value)
    {
        // Go and .NET both use the shortest round-trip representation, but Go uses an exponent only outside this range.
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
/// <param name="values">The converter for non-null values.</param>
internal sealed class NullAsDefaultConverter<T>(JsonConverter<T> values) : JsonConverter<T>
    where T : struct
{
    public override bool HandleNull => true;

    public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        reader.TokenType == JsonTokenType.Null ? default : values.Read(ref reader, typeToConvert, options);

    public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) => values.Write(writer, value, options);
}
