// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Text.Json;

namespace Swarm.Raft.Hosting;

/// <summary>Normalizes typed commands for comparison.</summary>
internal static class TypedCommands
{
    // The length of the marker that precedes an encoded command's JSON.
    private const int MarkerBytes = 4;

    /// <summary>
    /// Returns an encoded command's JSON with properties sorted and trailing decimal zeros trimmed, for recognizing a retry. Its hash is
    /// stored in the log, so the output must not change between versions.
    /// </summary>
    public static ReadOnlyMemory<byte> Normalize(ReadOnlyMemory<byte> command)
    {
        // The serializer has already enforced the application's depth limit.
        using JsonDocument json = JsonDocument.Parse(command[MarkerBytes..], new JsonDocumentOptions { MaxDepth = int.MaxValue });
        var output = new ArrayBufferWriter<byte>();
        using var writer = new Utf8JsonWriter(output, new JsonWriterOptions { MaxDepth = int.MaxValue });
        WriteNormalized(writer, json.RootElement);
        writer.Flush();
        return output.WrittenMemory;
    }

    private static void WriteNormalized(Utf8JsonWriter writer, JsonElement value)
    {
        switch (value.ValueKind)
        {
            case JsonValueKind.Object:
                writer.WriteStartObject();
                foreach (JsonProperty property in value.EnumerateObject().OrderBy(static p => p.Name, StringComparer.Ordinal))
                {
                    writer.WritePropertyName(property.Name);
                    WriteNormalized(writer, property.Value);
                }

                writer.WriteEndObject();
                break;
            case JsonValueKind.Array:
                writer.WriteStartArray();
                foreach (JsonElement item in value.EnumerateArray())
                {
                    WriteNormalized(writer, item);
                }

                writer.WriteEndArray();
                break;
            case JsonValueKind.Number:
                // Parsing could round different numbers to the same value.
                string number = value.GetRawText();
                bool endsInFraction = number.Contains('.', StringComparison.Ordinal) && !number.AsSpan().ContainsAny('e', 'E');
                writer.WriteRawValue(endsInFraction ? number.TrimEnd('0').TrimEnd('.') : number);
                break;
            default:
                value.WriteTo(writer);
                break;
        }
    }
}
