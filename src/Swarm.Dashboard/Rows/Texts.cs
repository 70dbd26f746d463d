// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;

namespace Swarm.Dashboard.Rows;

/// <summary>Creates the short texts of rows. Thread-safe.</summary>
internal static class Texts
{
    /// <summary>Gets the name of a value as in the contract. Example: <c>rolledBack</c>.</summary>
    public static string Of<T>(T value)
        where T : struct, Enum => Names<T>.All.GetOrAdd(value, static v =>
        {
            string name = v.ToString();
            return char.ToLowerInvariant(name[0]) + name[1..];
        });

    /// <summary>Gets null for an empty text, because the contract omits it.</summary>
    public static string? OrNull(string? text) => string.IsNullOrEmpty(text) ? null : text;

    // Thousands of rows use the same few texts.
    private static class Names<T>
        where T : struct, Enum
    {
        public static readonly ConcurrentDictionary<T, string> All = new();
    }
}
