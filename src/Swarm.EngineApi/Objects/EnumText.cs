// SPDX-License-Identifier: Apache-2.0
using Swarm.EngineApi.Http;

namespace Swarm.EngineApi.Json;

/// <summary>Converts the values of enums into the texts of the Engine API. The texts are the names in lower case.</summary>
internal static class EnumText
{
    public static string Write<T>(T value)
        where T : struct, Enum => value.ToString().ToLowerInvariant();

    /// <summary>Gets the value of a text, in any case.</summary>
    /// <param name="text">The text. Empty means the first value.</param>
    /// <param name="what">The name of the setting, for the error text.</param>
    /// <exception cref="EngineApiException">There is no such value. Docker ignores some of these errors.</exception>
    public static T Read<T>(string text, string what)
        where T : struct, Enum
    {
        if (text.Length == 0)
        {
            return default;
        }

        if (TryRead(text, out T value))
        {
            return value;
        }

        throw EngineApiException.BadRequest($"invalid {what}: \"{text}\"");
    }

    /// <summary>Gets the value of a text, in any case. Numbers and empty texts have no value.</summary>
    /// <returns>True if there is such a value.</returns>
    public static bool TryRead<T>(string text, out T value)
        where T : struct, Enum =>
        Enum.TryParse(text, ignoreCase: true, out value)
        && Enum.IsDefined(value)
        && value.ToString().Equals(text, StringComparison.OrdinalIgnoreCase);

    /// <summary>Reads the values of a filter, in any case.</summary>
    /// <returns>The values. Empty if the filter accepts all of them.</returns>
    /// <exception cref="EngineApiException">There is no such value. Docker reports this as an error of the server.</exception>
    public static List<T> ReadFilter<T>(Filters filters, string key)
        where T : struct, Enum =>
        [
            .. filters[key]
                .Where(static text => text.Length > 0)
                .Select(text =>
                    TryRead(text, out T value) ? value : throw EngineApiException.ServerError($"Invalid {key} filter: '{text}'")
                ),
        ];
}
