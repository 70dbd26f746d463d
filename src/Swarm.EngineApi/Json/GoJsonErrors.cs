// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Swarm.EngineApi.Json;

/// <summary>Produces Docker-compatible error messages for invalid JSON bodies.</summary>
internal static class GoJsonErrors
{
    private const string Start = "invalid JSON: ";

    private static readonly Dictionary<Type, string> GoTypes = new()
    {
        [typeof(string)] = "string",
        [typeof(bool)] = "bool",
        [typeof(long)] = "int64",
        [typeof(uint)] = "uint32",
        [typeof(ulong)] = "uint64",
        [typeof(float)] = "float32",
        [typeof(List<string>)] = "[]string",
    };

    private static ReadOnlySpan<byte> WhiteSpace => " \t\r\n"u8;

    public static string Describe(JsonException error, ReadOnlySpan<byte> text, JsonTypeInfo message)
    {
        if (FindSyntaxError(text) is { } syntax)
        {
            return syntax;
        }

        return Start
            + (DescribeValue(error.Path ?? "", text, message) ?? $"the value of {error.Path} has the wrong type, or is out of range");
    }

    private static string? FindSyntaxError(ReadOnlySpan<byte> text)
    {
        if (!text.ContainsAnyExcept(WhiteSpace))
        {
            return Start + "got EOF while reading request body";
        }

        var reader = new Utf8JsonReader(text);
        try
        {
            reader.Read();
            reader.Skip();
        }
        catch (JsonException e)
        {
            return $"{Start}syntax error in line {e.LineNumber + 1} at byte {e.BytePositionInLine + 1}";
        }

        return text[(int)reader.BytesConsumed..].ContainsAnyExcept(WhiteSpace) ? "unexpected content after JSON" : null;
    }

    // For example: json: cannot unmarshal number -1 into Go struct field ServiceSpec.Mode.Replicated.Replicas of type uint64
    private static string? DescribeValue(string path, ReadOnlySpan<byte> text, JsonTypeInfo message)
    {
        var reader = new Utf8JsonReader(text);
        JsonElement value = JsonElement.ParseValue(ref reader);
        Type type = message.Type;
        string field = GoTypeNames.Get(message.Type);
        foreach (string name in path.Split('.').Skip(1))
        {
            JsonPropertyInfo? property = EngineJson
                .Options.GetTypeInfo(type)
                .Properties.FirstOrDefault(p => p.Name.Equals(name, StringComparison.OrdinalIgnoreCase));
            if (property is null || value.ValueKind != JsonValueKind.Object)
            {
                return null; // Go does not report the list index.
            }

            value = value.EnumerateObject().LastOrDefault(p => p.Name.Equals(name, StringComparison.OrdinalIgnoreCase)).Value;
            type = Nullable.GetUnderlyingType(property.PropertyType) ?? property.PropertyType;
            field = $"{field}.{property.Name}";
        }

        return GoTypes.TryGetValue(type, out string? goType) && DescribeKind(value, type) is { } kind
            ? $"json: cannot unmarshal {kind} into Go struct field {field} of type {goType}"
            : null;
    }

    // Include the number only for numeric fields, where it must be out of range or fractional.
    private static string? DescribeKind(JsonElement value, Type type) =>
        value.ValueKind switch
        {
            JsonValueKind.Number => type.IsPrimitive && type != typeof(bool) ? $"number {value.GetRawText()}" : "number",
            JsonValueKind.String => "string",
            JsonValueKind.True or JsonValueKind.False => "bool",
            JsonValueKind.Object => "object",
            JsonValueKind.Array when type != typeof(List<string>) => "array",
            _ => null,
        };
}
