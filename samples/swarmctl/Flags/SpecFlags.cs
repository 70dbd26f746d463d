// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>Helpers that apply flags to spec fields shared by several object types.</summary>
internal static class SpecFlags
{
    /// <summary>Replaces the contents of a map, such as a set of labels.</summary>
    /// <param name="pairs">The new pairs, as KEY=VALUE.</param>
    public static void ReplacePairs(MapField<string, string> map, IEnumerable<string> pairs)
    {
        map.Clear();
        foreach (string pair in pairs)
        {
            (string key, string value) = SpecParser.ParsePair(pair);
            map[key] = value;
        }
    }

    /// <summary>Converts flags to a log driver.</summary>
    /// <param name="name">The driver name, or null if the flag was omitted.</param>
    /// <param name="options">The driver options, or null or empty if the flag was omitted.</param>
    /// <returns>The resulting driver, or null if there is none.</returns>
    public static Driver? LogDriver(string? name, string[]? options, Driver? current)
    {
        if (name is null && options is not { Length: > 0 })
        {
            return current;
        }

        var driver = new Driver { Name = name ?? current?.Name ?? "" };
        ReplacePairs(driver.Options, options ?? []);
        return driver;
    }

    /// <summary>Replaces the elements of a list.</summary>
    /// <typeparam name="T">The type of an element.</typeparam>
    /// <param name="values">The new elements.</param>
    public static void Replace<T>(RepeatedField<T> list, IEnumerable<T> values)
    {
        list.Clear();
        list.AddRange(values);
    }

    /// <summary>Removes items by key, then appends copies of the added items, replacing any with the same key.</summary>
    public static void Edit<T, TKey>(RepeatedField<T> list, IEnumerable<TKey>? removed, T[]? added, Func<T, TKey> keyOf)
    {
        HashSet<TKey> changed = [.. removed ?? [], .. (added ?? []).Select(keyOf)];
        RepeatedField<T> copies = new RepeatedField<T> { added ?? [] }.Clone();
        Replace(list, [.. list.Where(item => !changed.Contains(keyOf(item))), .. copies]);
    }
}
