// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Swarm.EngineApi.Json;

/// <summary>
/// Reads null as the default value, as Go does. Many clients send null for values that they do not set.
/// </summary>
/// <typeparam name="T">The type of the value.</typeparam>
/// <param name="values">Reads and writes all other values.</param>
internal sealed class NullAsDefaultConverter<T>(JsonConverter<T> values) : JsonConverter<T>
    where T : struct
{
    /// <inheritdoc/>
    public override bool HandleNull => true;

    /// <inheritdoc/>
    public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        reader.TokenType == JsonTokenType.Null ? default : values.Read(ref reader, typeToConvert, options);

    /// <inheritdoc/>
    public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) => values.Write(writer, value, options);
}
