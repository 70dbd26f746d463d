// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Compose;

/// <summary>Creates the error for keys that Compose files do not have. Most of them are spelling mistakes.</summary>
internal static class UnknownKeys
{
    private const int MaxDifference = 2;

    /// <summary>Creates the error.</summary>
    /// <param name="unknown">The unknown keys of one mapping. At least one.</param>
    /// <param name="known">The keys that the mapping can have.</param>
    /// <returns>The error. The caller must throw it.</returns>
    public static SwarmException Reject(IReadOnlyList<ComposeEntry> unknown, IEnumerable<string> known)
    {
        string key = unknown[0].Key;
        string? similar = EditDistance.FindSimilar(key, known, MaxDifference);
        string advice = similar is null ? "" : $": use {similar}";
        string others = string.Join(", ", unknown.Skip(1).Select(static e => $"{e.Key} in line {e.At.Line}"));
        return ComposeRules.UnknownKey.Rejection(unknown[0].At, advice + (others.Length > 0 ? $". More unknown keys: {others}" : ""));
    }
}
