// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.Collections;

namespace Swarm.EngineApi.Json;

/// <summary>Gets the items of collections that can be null.</summary>
internal static class Items
{
    private static readonly Dictionary<string, string> NoTexts = [];

    /// <summary>Gets the items of a list from a client. Clients can also send null in place of the list or of an item.</summary>
    public static IEnumerable<T> Of<T>(List<T>? list)
        where T : class => list is null ? [] : list.Where(static item => item is not null);

    /// <summary>Gets the labels or options from a client. Do not change them.</summary>
    public static Dictionary<string, string> Of(Dictionary<string, string>? map) => map ?? NoTexts;

    /// <summary>Copies stored labels or options.</summary>
    /// <returns>A new map. Empty if there is no stored map.</returns>
    public static Dictionary<string, string> Copy(MapField<string, string>? map) => map is null ? [] : new(map);
}
