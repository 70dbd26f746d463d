// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Text;
using System.Text.Json;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Tests.Support;

/// <summary>Reads bodies recorded between Docker CLI 28.2 and Docker Engine 28.5.</summary>
internal static class Recorded
{
    /// <summary>Reads a body, given its file name without the extension.</summary>
    public static byte[] Read(string name) => File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "Recorded", name + ".json"));

    /// <summary>
    /// Adds line breaks to JSON so that a failing test shows the line that differs. Preserves order, numbers and escapes.
    /// </summary>
    public static string Indent(ReadOnlySpan<byte> json)
    {
        using JsonDocument document = JsonDocument.Parse(json.ToArray());
        var output = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(output, new JsonWriterOptions { Indented = true, Encoder = GoJsonEncoder.Plain }))
        {
            document.WriteTo(writer);
        }

        return Encoding.UTF8.GetString(output.WrittenSpan);
    }
}
