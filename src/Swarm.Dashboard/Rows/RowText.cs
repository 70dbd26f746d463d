// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Swarm.Core;

namespace Swarm.Dashboard.Rows;

/// <summary>String helpers for building rows. Thread-safe.</summary>
internal static class RowText
{
    /// <summary>Gets the camelCase name that the API uses for an enum value, such as <c>rolledBack</c>.</summary>
    public static string Of<T>(T value)
        where T : struct, Enum => Names<T>.All.GetOrAdd(value, static v =>
        {
            string name = v.ToString();
            return char.ToLowerInvariant(name[0]) + name[1..];
        });

    /// <summary>Converts an empty string to null so that it is omitted from the JSON.</summary>
    public static string? OrNull(string? text) => string.IsNullOrEmpty(text) ? null : text;

    /// <summary>Like <see cref="OrNull"/>, for one of the cluster's own messages. Operators don't need its C# hints.</summary>
    public static string? Message(string? text) => string.IsNullOrEmpty(text) ? null : ApiHints.Remove(text);

    // Cached because thousands of rows share the same few strings.
    private static class Names<T>
        where T : struct, Enum
    {
        public static readonly ConcurrentDictionary<T, string> All = new();
    }
}
