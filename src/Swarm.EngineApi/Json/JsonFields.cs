// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Swarm.EngineApi.Json;

/// <summary>
/// Reads and changes the JSON texts of engines. Engines have different versions, so their texts contain fields that this package does not
/// know. All fields stay as they are, except those that must change.
/// </summary>
internal static class JsonFields
{
    private static readonly JsonWriterOptions Writing = new() { Encoder = GoJsonEncoder.Plain, SkipValidation = true };

    private static readonly JsonDocumentOptions Reading = new() { AllowDuplicateProperties = false };

    /// <summary>Parses a text.</summary>
    /// <returns>The value. Null if the text is empty or not JSON.</returns>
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

    /// <summary>Writes a value and a line end, with the same escapes as Docker.</summary>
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

    /// <summary>Writes a value as a text without a line end.</summary>
    public static string WriteText(JsonNode value) => Encoding.UTF8.GetString(Write(value).Span[..^1]);

    /// <summary>Gets a field. Null if the value is not an object, or does not have the field.</summary>
    public static JsonNode? Get(this JsonNode? value, string name) => (value as JsonObject)?[name];

    /// <summary>Gets a text. Empty if there is none.</summary>
    public static string GetText(this JsonNode? value, string name) => value.Get(name).AsText();

    /// <summary>Gets a whole number. 0 if there is none.</summary>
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

    /// <summary>Gets the items of a list. None if there is no list.</summary>
    public static IEnumerable<JsonNode?> GetItems(this JsonNode? value, string name) => value.Get(name).AsItems();

    /// <summary>Gets the names and values of a field that is an object. None if there is no object.</summary>
    public static IEnumerable<KeyValuePair<string, JsonNode?>> GetFields(this JsonNode? value, string name) =>
        value.Get(name) as JsonObject ?? (IEnumerable<KeyValuePair<string, JsonNode?>>)[];

    /// <summary>Gets the value as a text. Empty if it is not a text.</summary>
    public static string AsText(this JsonNode? value) => value is JsonValue field && field.TryGetValue(out string? text) ? text : "";

    /// <summary>Gets the value as a list. Empty if it is not a list.</summary>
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

    /// <summary>Creates an object with the names and values of labels.</summary>
    public static JsonObject CreateLabels(IEnumerable<KeyValuePair<string, string>> labels) =>
        new(labels.Select(static label => KeyValuePair.Create(label.Key, (JsonNode?)label.Value)));

    /// <summary>Creates a list. The items can belong to other lists.</summary>
    public static JsonArray ToJson(this IEnumerable<JsonNode?> items) => new([.. items.Select(static item => item?.DeepClone())]);

    /// <summary>Adds items to a list that can be null. A missing field stays missing.</summary>
    public static void AppendItems(this JsonObject value, string name, IEnumerable<JsonNode?> items)
    {
        if (value.ContainsKey(name))
        {
            value[name] = value.GetItems(name).Concat(items).ToJson();
        }
    }
}
