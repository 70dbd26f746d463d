// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Text.Json;
using System.Text.Json.Serialization;
using Swarm.Networking.Overlays;
using Swarm.Unix;

namespace Swarm.Samples.Net;

/// <summary>Reads the desired state from a file.</summary>
internal static class DesiredStateFile
{
    private static readonly JsonSerializerOptions s_options = new(JsonSerializerDefaults.Web)
    {
        Converters =
        {
            new TextConverter<IPAddress>(IPAddress.Parse),
            new TextConverter<IPNetwork>(IPNetwork.Parse),
            new TextConverter<IPEndPoint>(IPEndPoint.Parse),
            new JsonStringEnumConverter(JsonNamingPolicy.CamelCase),
        },
        ReadCommentHandling = JsonCommentHandling.Skip,
        AllowTrailingCommas = true,
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
        UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    };

    /// <summary>Parses a JSON file that describes the desired networks.</summary>
    /// <exception cref="IOException">The file cannot be read.</exception>
    /// <exception cref="JsonException">The content is invalid. The message contains the position.</exception>
    public static HostNetworks Read(FileInfo file)
    {
        try
        {
            return JsonSerializer.Deserialize<HostNetworks>(UserFiles.ReadText(file.FullName), s_options)
                ?? throw new JsonException("the file is empty");
        }
        catch (JsonException e)
        {
            throw new JsonException($"{file.Name}: {e.Message}", e);
        }
    }

    private sealed class TextConverter<T>(Func<string, T> parse) : JsonConverter<T>
    {
        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            string text = reader.TokenType == JsonTokenType.String ? reader.GetString()! : "";
            try
            {
                return parse(text);
            }
            catch (FormatException)
            {
                throw new JsonException($"'{text}' is not an address");
            }
        }

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            writer.WriteStringValue(value!.ToString());
    }
}
