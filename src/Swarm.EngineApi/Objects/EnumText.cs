// SPDX-License-Identifier: Apache-2.0
using Swarm.EngineApi.Http;

namespace Swarm.EngineApi.Json;

/// <summary>Converts enum values to and from the lowercase names used by the Engine API.</summary>
internal static class EnumText
{
    public static string Write<T>(T value)
        where T : struct, Enum => value.ToString().ToLowerInvariant();

    /// <summary>Parses an enum name, ignoring case.</summary>
    /// <param name="text">The name to parse. An empty string yields the default value.</param>
    /// <param name="what">The setting name to use in the error message.</param>
    /// <exception cref="EngineApiException">The name is not recognized. Docker ignores some of these errors.</exception>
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

    /// <summary>Tries to parse an enum name, ignoring case. Numbers and empty strings are rejected.</summary>
    /// <returns>True if the name was recognized.</returns>
    public static bool TryRead<T>(string text, out T value)
        where T : struct, Enum =>
        Enum.TryParse(text, ignoreCase: true, out value)
        && Enum.IsDefined(value)
        && value.ToString().Equals(text, StringComparison.OrdinalIgnoreCase);

    /// <summary>Parses a filter's values, ignoring case.</summary>
    /// <returns>The values, or an empty list if the filter matches everything.</returns>
    /// <exception cref="EngineApiException">A value is not recognized. Docker reports this as a server error.</exception>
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
