// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Swarm.EngineApi.Clusters;
using Swarm.EngineApi.Networks;
using Swarm.EngineApi.Volumes;

namespace Swarm.EngineApi.Json;

/// <summary>Describes why a JSON body cannot be read, with Docker's texts.</summary>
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

    /// <summary>Creates the text of the error.</summary>
    /// <param name="error">The error of the JSON library.</param>
    /// <param name="text">The body.</param>
    /// <param name="message">The message in the body.</param>
    public static string Describe(JsonException error, ReadOnlySpan<byte> text, JsonTypeInfo message)
    {
        if (GoJsonSyntax.FindError(text, out int end) is { } syntax)
        {
            return Start + syntax;
        }

        if (error.Message.Contains("could not be converted", StringComparison.Ordinal))
        {
            return Start + (DescribeValue(error.Path ?? "", text, message)
                ?? $"the value of {error.Path} has the wrong type, or is out of range");
        }

        // The text of the library ends with positions.
        int positions = error.Message.IndexOf(" Path: ", StringComparison.Ordinal);
        return text[end..].ContainsAnyExcept(" \t\r\n"u8)
            ? "unexpected content after JSON"
            : Start + (positions < 0 ? error.Message : error.Message[..positions]).TrimEnd('.');
    }

    // For example: json: cannot unmarshal number -1 into Go struct field ServiceSpec.Mode.Replicated.Replicas of type uint64
    private static string? DescribeValue(string path, ReadOnlySpan<byte> text, JsonTypeInfo message)
    {
        var reader = new Utf8JsonReader(text);
        JsonElement value = JsonElement.ParseValue(ref reader);
        (Type type, string field) = (message.Type, GetName(message.Type));
        foreach (string name in path.Split('.').Skip(1))
        {
            JsonPropertyInfo? property = EngineJson.Options.GetTypeInfo(type).Properties.FirstOrDefault(
                p => p.Name.Equals(name, StringComparison.OrdinalIgnoreCase));
            if (property is null || value.ValueKind != JsonValueKind.Object)
            {
                return null; // Go does not name the position in a list.
            }

            value = value.EnumerateObject().LastOrDefault(p => p.Name.Equals(name, StringComparison.OrdinalIgnoreCase)).Value;
            (type, field) = (Nullable.GetUnderlyingType(property.PropertyType) ?? property.PropertyType, $"{field}.{property.Name}");
        }

        return GoTypes.TryGetValue(type, out string? goType) && DescribeKind(value, type) is { } kind
            ? $"json: cannot unmarshal {kind} into Go struct field {field} of type {goType}"
            : null;
    }

    private static string GetName(Type message) => message.Name switch
    {
        nameof(DockerSwarmSpec) => "Spec",
        nameof(DockerUnlockKey) => "UnlockRequest",
        nameof(DockerNetworkRequest) => "CreateRequest",
        nameof(DockerVolumeRequest) => "CreateOptions",
        var name => name.Replace("Docker", "", StringComparison.Ordinal),
    };

    // A number is shown only if the field is a number, too: then it is out of range, or has a fraction.
    private static string? DescribeKind(JsonElement value, Type type) => value.ValueKind switch
    {
        JsonValueKind.Number => type.IsPrimitive && type != typeof(bool) ? $"number {value.GetRawText()}" : "number",
        JsonValueKind.String => "string",
        JsonValueKind.True or JsonValueKind.False => "bool",
        JsonValueKind.Object => "object",
        JsonValueKind.Array when type != typeof(List<string>) => "array",
        _ => null,
    };
}
