// SPDX-License-Identifier: Apache-2.0
using System.Globalization;

namespace Swarm.EngineApi.Http;

/// <summary>Parses query parameters with the same rules and error messages as Docker.</summary>
internal static class GoText
{
    /// <summary>Parses a Boolean: 1, t, T, true, True or TRUE, or their false counterparts.</summary>
    /// <param name="error">The error message Go would produce, or an empty string on success.</param>
    /// <returns>True if parsing succeeded.</returns>
    public static bool TryParseBool(string text, out bool value, out string error)
    {
        value = text is "1" or "t" or "T" or "true" or "True" or "TRUE";
        bool isValid = value || text is "0" or "f" or "F" or "false" or "False" or "FALSE";
        error = isValid ? "" : $"strconv.ParseBool: parsing {Quote(text)}: invalid syntax";
        return isValid;
    }

    /// <summary>Parses an unsigned integer.</summary>
    /// <param name="error">The error message Go would produce, or an empty string on success.</param>
    /// <returns>True if parsing succeeded.</returns>
    public static bool TryParseUnsigned(string text, out ulong value, out string error)
    {
        bool isValid = ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out value);
        string reason = text.Length > 0 && text.All(char.IsAsciiDigit) ? "value out of range" : "invalid syntax";
        error = isValid ? "" : $"strconv.ParseUint: parsing {Quote(text)}: {reason}";
        return isValid;
    }

    private static string Quote(string text) =>
        $"\"{text.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal)}\"";
}
