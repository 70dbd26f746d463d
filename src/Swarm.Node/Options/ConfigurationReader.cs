// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Microsoft.Extensions.Configuration;
using Swarm.Core;

namespace Swarm.Hosting;

/// <summary>Reads options from configuration, rejecting unknown keys and malformed values. Thread-safe.</summary>
/// <remarks>
/// The generated binder is too lenient, even with <c>ErrorOnUnknownConfiguration</c>. It ignores a string in place of a list or section,
/// a section in place of a value, and empty numbers and booleans. It also appends to default lists, and reads a duration of 30 as 30 days.
/// </remarks>
public static class ConfigurationReader
{
    /// <summary>Calls the matching setter for each key in a configuration section.</summary>
    /// <param name="configuration">The section to read.</param>
    /// <param name="options">The object that the setters modify.</param>
    /// <param name="setters">A setter for each relative path, such as <c>Retry:Delay</c>. Paths are case-insensitive.</param>
    /// <exception cref="SwarmException">InvalidArgument: a key is unknown, or its value is malformed.</exception>
    public static void Bind<TOptions>(
        IConfiguration configuration,
        TOptions options,
        IReadOnlyDictionary<string, Action<TOptions, IConfigurationSection>> setters
    )
        where TOptions : class
    {
        ArgumentNullException.ThrowIfNull(configuration);
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(setters);
        BindSection(configuration, "", options, setters.ToDictionary(StringComparer.OrdinalIgnoreCase));
    }

    /// <summary>Reads a single value. Returns an empty string if the key has none.</summary>
    /// <exception cref="SwarmException">InvalidArgument: the key is a section.</exception>
    public static string ReadString(IConfigurationSection key)
    {
        ArgumentNullException.ThrowIfNull(key);
        return key.GetChildren().Any() ? throw Invalid(key, "must be a single value with no child keys") : key.Value ?? "";
    }

    /// <summary>Reads <c>true</c> or <c>false</c>.</summary>
    /// <exception cref="SwarmException">InvalidArgument: the value is malformed.</exception>
    public static bool ReadBoolean(IConfigurationSection key) =>
        bool.TryParse(ReadString(key), out bool value) ? value : throw Invalid(key, "must be true or false");

    /// <summary>Reads an integer in the invariant culture.</summary>
    /// <exception cref="SwarmException">InvalidArgument: the value is malformed.</exception>
    public static int ReadInt32(IConfigurationSection key) =>
        int.TryParse(ReadString(key), CultureInfo.InvariantCulture, out int value) ? value : throw Invalid(key, "must be an integer");

    /// <inheritdoc cref="ReadInt32"/>
    public static long ReadInt64(IConfigurationSection key) =>
        long.TryParse(ReadString(key), CultureInfo.InvariantCulture, out long value) ? value : throw Invalid(key, "must be an integer");

    /// <summary>Reads a duration such as <c>90s</c> or <c>00:01:30</c>.</summary>
    /// <exception cref="SwarmException">InvalidArgument: the value is malformed.</exception>
    public static TimeSpan ReadDuration(IConfigurationSection key) => ParseDuration(key, ReadString(key));

    /// <summary>Reads durations from an array or a comma-separated value.</summary>
    /// <exception cref="SwarmException">InvalidArgument: the value is malformed.</exception>
    public static IReadOnlyList<TimeSpan> ReadDurations(IConfigurationSection key)
    {
        ArgumentNullException.ThrowIfNull(key);
        return [.. ReadList(key).Select(text => ParseDuration(key, text))];
    }

    /// <summary>Creates an InvalidArgument error that names the key but omits its value, which could be a secret.</summary>
    /// <param name="key">The offending key.</param>
    /// <param name="problem">The rest of the sentence, such as "must be a URL".</param>
    public static SwarmException Invalid(IConfigurationSection key, string problem)
    {
        ArgumentNullException.ThrowIfNull(key);
        ArgumentNullException.ThrowIfNull(problem);
        return new(SwarmErrorCode.InvalidArgument, $"the configuration key '{key.Path}' {problem}.");
    }

    internal static string[] ReadList(IConfigurationSection key) =>
        [
            .. ReadEntries(key)
                .SelectMany(static text => text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)),
        ];

    // A string from an environment variable replaces an array from a file.
    internal static IEnumerable<string> ReadEntries(IConfigurationSection key) =>
        key.Value is { Length: > 0 } text ? [text] : key.GetChildren().Select(ReadString);

    internal static T ReadEnum<T>(IConfigurationSection key)
        where T : struct, Enum =>
        Enum.TryParse(ReadString(key), ignoreCase: true, out T value) && Enum.IsDefined(value)
            ? value
            : throw Invalid(key, $"must be one of {string.Join(", ", Enum.GetNames<T>())}");

    // TimeSpan takes a bare number for days, and so does its lenient parser the 24 in 24:00:00.
    private static TimeSpan ParseDuration(IConfigurationSection key, string text)
    {
        return
            GoDuration.TryParse(text, out TimeSpan value)
            || (text.Contains(':', StringComparison.Ordinal) && TimeSpan.TryParseExact(text, "c", CultureInfo.InvariantCulture, out value))
            ? value
            : throw Invalid(key, "must be a duration such as 90s, 24h or 00:01:30");
    }

    // Matches near misses, such as "Listen" or "ListenAddress" for "Addresses:Listen", and "RetryDelay" for "Retry:Delay".
    private static bool IsNearMiss(string path, string key)
    {
        string name = path.Split(':')[^1];
        string[] spellings = [name, name + "Address", path.Replace(":", "", StringComparison.Ordinal)];
        return spellings.Contains(key, StringComparer.OrdinalIgnoreCase);
    }

    private static void BindSection<TOptions>(
        IConfiguration section,
        string prefix,
        TOptions options,
        Dictionary<string, Action<TOptions, IConfigurationSection>> setters
    )
    {
        if (section is IConfigurationSection { Value.Length: > 0 } text)
        {
            throw Invalid(text, $"must be a section. Its keys are {ListNames(setters.Keys, prefix)}");
        }

        foreach (IConfigurationSection key in section.GetChildren())
        {
            string path = prefix + key.Key;
            if (setters.TryGetValue(path, out Action<TOptions, IConfigurationSection>? set))
            {
                set(options, key);
            }
            else if (FindKeys(setters.Keys, $"{path}:").Any())
            {
                BindSection(key, $"{path}:", options, setters);
            }
            else
            {
                string? elsewhere = setters.Keys.FirstOrDefault(known => IsNearMiss(known, key.Key.Split('.')[^1]));
                throw Invalid(key, $"is unknown. Use {elsewhere ?? ListNames(setters.Keys, prefix)}");
            }
        }
    }

    private static IEnumerable<string> FindKeys(IEnumerable<string> keys, string prefix) =>
        keys.Where(key => key.StartsWith(prefix, StringComparison.OrdinalIgnoreCase));

    private static string ListNames(IEnumerable<string> keys, string prefix) =>
        string.Join(", ", FindKeys(keys, prefix).Select(key => key[prefix.Length..].Split(':')[0]).Distinct());
}
