// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Microsoft.Extensions.Configuration;
using Swarm.Core;

namespace Swarm.Hosting;

/// <summary>Reads one key of a configuration. A value with the wrong form causes an error that names the key.</summary>
internal static class ConfigurationValues
{
    public static string ReadText(IConfigurationSection key) =>
        key.GetChildren().Any() ? throw Invalid(key, "must have one value, and no keys below it") : key.Value ?? "";

    public static string[] ReadList(IConfigurationSection key) =>
        [
            .. ReadEntries(key)
                .SelectMany(static text => text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)),
        ];

    // A variable with a text replaces the list of a file.
    public static IEnumerable<string> ReadEntries(IConfigurationSection key) =>
        key.Value is { Length: > 0 } text ? [text] : key.GetChildren().Select(ReadText);

    public static bool ReadSwitch(IConfigurationSection key) =>
        bool.TryParse(ReadText(key), out bool value) ? value : throw Invalid(key, "must be true or false");

    public static int ReadNumber(IConfigurationSection key) =>
        int.TryParse(ReadText(key), CultureInfo.InvariantCulture, out int value) ? value : throw Invalid(key, "must be a whole number");

    public static long ReadLargeNumber(IConfigurationSection key) =>
        long.TryParse(ReadText(key), CultureInfo.InvariantCulture, out long value) ? value : throw Invalid(key, "must be a whole number");

    public static TimeSpan ReadTime(IConfigurationSection key) => ParseTime(key, ReadText(key));

    // .NET would read a number without a colon as days.
    public static TimeSpan ParseTime(IConfigurationSection key, string text)
    {
        return
            GoDuration.TryParse(text, out TimeSpan value)
            || (text.Contains(':', StringComparison.Ordinal) && TimeSpan.TryParse(text, CultureInfo.InvariantCulture, out value))
            ? value
            : throw Invalid(key, "must be a time such as 90s or 00:01:30");
    }

    public static T ReadWord<T>(IConfigurationSection key)
        where T : struct, Enum =>
        Enum.TryParse(ReadText(key), ignoreCase: true, out T value) && Enum.IsDefined(value)
            ? value
            : throw Invalid(key, $"must be one of {string.Join(", ", Enum.GetNames<T>())}");

    // The value can be a secret.
    public static SwarmException Invalid(IConfigurationSection key, string problem) =>
        new(SwarmErrorCode.InvalidArgument, $"the configuration key '{key.Path}' {problem}.");
}
