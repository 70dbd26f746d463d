// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Swarm.EngineApi.Json;

/// <summary>Writes numbers with a fraction in the form of Go: 0.00001, not 1E-05. Reads null as 0.</summary>
internal sealed class GoFloatConverter : JsonConverter<float>
{
    /// <inheritdoc/>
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

    /// <inheritdoc/>
    public override float Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        reader.TokenType == JsonTokenType.Null ? 0 : reader.GetSingle();

    /// <inheritdoc/>
    public override void Write(Utf8JsonWriter writer, float value, JsonSerializerOptions options) => writer.WriteRawValue(Format(value));
}
