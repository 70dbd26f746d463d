// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Configuration;
using Swarm.Core;
using static Swarm.Hosting.ConfigurationValues;

namespace Swarm.Hosting;

/// <summary>Reads options from configuration, rejecting unknown keys and malformed values.</summary>
/// <remarks>
/// The generated binder is too lenient, even with <c>ErrorOnUnknownConfiguration</c>. It ignores a string in place of a list or section,
/// a section in place of a value, and empty numbers and booleans. It also appends to default lists, and reads a duration of 30 as 30 days.
/// </remarks>
/// <param name="setters">The setter for the path of each option. Its keys ignore case.</param>
internal sealed class ConfigurationReader<TOptions>(Dictionary<string, Action<TOptions, IConfigurationSection>> setters)
{
    /// <exception cref="SwarmException">InvalidArgument: a key is unknown, or its value has the wrong form.</exception>
    public void Read(IConfiguration configuration, TOptions options) => Read(configuration, "", options);

    // Such as "Listen" and "ListenAddress" for "Addresses:Listen", or "RetryDelay" for "Retry:Delay".
    private static bool Resembles(string path, string key)
    {
        string name = path.Split(':')[^1];
        string[] spellings = [name, name + "Address", path.Replace(":", "", StringComparison.Ordinal)];
        return spellings.Contains(key, StringComparer.OrdinalIgnoreCase);
    }

    private void Read(IConfiguration section, string prefix, TOptions options)
    {
        if (section is IConfigurationSection { Value.Length: > 0 } text)
        {
            throw Invalid(text, $"must be a section. Its keys are {ListNames(prefix)}");
        }

        foreach (IConfigurationSection key in section.GetChildren())
        {
            string path = prefix + key.Key;
            if (setters.TryGetValue(path, out Action<TOptions, IConfigurationSection>? set))
            {
                set(options, key);
            }
            else if (FindKeys($"{path}:").Any())
            {
                Read(key, $"{path}:", options);
            }
            else
            {
                string? elsewhere = setters.Keys.FirstOrDefault(known => Resembles(known, key.Key.Split('.')[^1]));
                throw Invalid(key, $"is unknown. Use {elsewhere ?? ListNames(prefix)}");
            }
        }
    }

    private IEnumerable<string> FindKeys(string prefix) =>
        setters.Keys.Where(key => key.StartsWith(prefix, StringComparison.OrdinalIgnoreCase));

    private string ListNames(string prefix) =>
        string.Join(", ", FindKeys(prefix).Select(key => key[prefix.Length..].Split(':')[0]).Distinct());
}
