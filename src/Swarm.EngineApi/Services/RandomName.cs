// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;

namespace Swarm.EngineApi.Services;

/// <summary>Creates names for services that a client creates without a name, as in <c>docker service create nginx</c>.</summary>
internal static class RandomName
{
    // The number keeps two services from getting the same name.
    private const int Numbers = 10_000;

    private static readonly string[] Adjectives =
    [
        "blue", "bold", "brave", "bright", "calm", "clear", "clever", "early", "fast", "fresh", "gentle", "golden", "good", "green",
        "happy", "kind", "light", "lucky", "new", "open", "quick", "quiet", "red", "ready", "silver", "smart", "steady", "strong", "sunny",
        "warm", "wise", "young",
    ];

    private static readonly string[] Nouns =
    [
        "bear", "bird", "boat", "bridge", "cloud", "deer", "eagle", "field", "fish", "forest", "fox", "garden", "harbor", "hill", "horse",
        "island", "lake", "leaf", "lion", "moon", "mountain", "ocean", "otter", "owl", "rabbit", "river", "ship", "star", "stone", "tiger",
        "tree", "valley",
    ];

    /// <summary>Creates a name, for example <c>calm_river_4821</c>.</summary>
    public static string Create() =>
        $"{RandomNumberGenerator.GetItems<string>(Adjectives, 1)[0]}_{RandomNumberGenerator.GetItems<string>(Nouns, 1)[0]}"
        + $"_{RandomNumberGenerator.GetInt32(Numbers)}";
}
