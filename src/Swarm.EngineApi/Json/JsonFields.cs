// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Swarm.EngineApi.Json;

/// <summary>Reads and edits engine JSON without a schema, preserving unknown fields from other engine versions.</summary>
internal static class JsonFields
{
    private static readonly JsonWriterOptions Writing = new() { Encoder = GoJsonEncoder.Plain, SkipValidation = true };

    private static readonly JsonDocumentOptions Reading = new() { AllowDuplicateProperties = false };

    /// <summary>Parses UTF-8 JSON.</summary>
    /// <returns>The value, or null if the input is empty or invalid.</returns>
    public static JsonNode? Parse(ReadOnlySpan<byte> text)
    {
        try
        {
            return text.IsEmpty ? null : JsonNode.Parse(text, documentOptions: Reading);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Serializes a value with Docker's escaping, followed by a newline.</summary>
    public static ReadOnlyMemory<byte> Write(JsonNode value)
    {
        var output = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(output, Writing))
        {
            value.WriteTo(writer);
        }

        output.Write("\n"u8);
        return output.WrittenMemory;
    }

    /// <summary>Serializes a value to a string without a trailing newline.</summary>
    public static string WriteText(JsonNode value) => Encoding.UTF8.GetString(Write(value).Span[..^1]);

    /// <summary>Gets a field, or null if it is missing or the value is not an object.</summary>
    public static JsonNode? Get(this JsonNode? value, string name) => (value as JsonObject)?[name];

    /// <summary>Gets a string field, or an empty string if it is missing.</summary>
    public static string GetText(this JsonNode? value, string name) => value.Get(name).AsText();

    /// <summary>Gets an integer field, or 0 if it is missing.</summary>
    public static long GetNumber(this JsonNode? value, string name)
    {
        if (value.Get(name) is not JsonValue field)
        {
            return 0;
        }

        if (field.TryGetValue(out long number))
        {
            return number;
        }

        return field.TryGetValue(out int small) ? small : 0;
    }

    /// <summary>Gets the elements of an array field, or an empty sequence if it is missing.</summary>
    public static IEnumerable<JsonNode?> GetItems(this JsonNode? value, string name) => value.Get(name).AsItems();

    /// <summary>Gets the properties of an object field, or an empty sequence if it is missing.</summary>
    public static IEnumerable<KeyValuePair<string, JsonNode?>> GetFields(this JsonNode? value, string name) =>
        value.Get(name) as JsonObject ?? (IEnumerable<KeyValuePair<string, JsonNode?>>)[];

    /// <summary>Gets the value as a string, or an empty string if it is another type.</summary>
    public static string AsText(this JsonNode? value) => value is JsonValue field && field.TryGetValue(out string? text) ? text : "";

    /// <summary>Gets the value as an array, or an empty sequence if it is another type.</summary>
    public static IEnumerable<JsonNode?> AsItems(this JsonNode? value) => value as JsonArray ?? (IEnumerable<JsonNode?>)[];

    /// <summary>Gets the labels of an object.</summary>
    public static SortedDictionary<string, string> GetLabels(this JsonNode? value)
    {
        var labels = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach ((string name, JsonNode? text) in value.GetFields("Labels"))
        {
            labels[name] = text.AsText();
        }

        return labels;
    }

    /// <summary>Creates a JSON object from labels.</summary>
    public static JsonObject CreateLabels(IEnumerable<KeyValuePair<string, string>> labels) =>
        new(labels.Select(static label => KeyValuePair.Create(label.Key, (JsonNode?)label.Value)));

    /// <summary>Creates a JSON array, cloning the items because they may already have a parent.</summary>
    public static JsonArray ToJson(this IEnumerable<JsonNode?> items) => new([.. items.Select(static item => item?.DeepClone())]);

    /// <summary>Appends items to an array field, treating null as empty. Does nothing if the field is absent.</summary>
    public static void AppendItems(this JsonObject value, string name, IEnumerable<JsonNode?> items)
    {
        if (value.ContainsKey(name))
        {
            value[name] = value.GetItems(name).Concat(items).ToJson();
        }
    }
}
