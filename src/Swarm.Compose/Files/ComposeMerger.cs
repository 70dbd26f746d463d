// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;

namespace Swarm.Compose;

/// <summary>Merges two normalized files according to the Compose specification.</summary>
/// <remarks>
/// Mappings are merged key by key and lists are concatenated, except for commands and health check tests, which are replaced. Ports,
/// mounts, secrets and configs replace an earlier entry with the same port or path.
/// </remarks>
internal static class ComposeMerger
{
    /// <summary>Merges two values.</summary>
    /// <param name="first">The value from the earlier file.</param>
    /// <param name="second">The value from the later file, which takes precedence.</param>
    /// <param name="key">The key that both values appear under.</param>
    /// <returns>The merged value.</returns>
    public static ComposeNode Merge(ComposeNode first, ComposeNode second, string key = "") =>
        (first, second) switch
        {
            _ when second.Merge == MergeMode.Replace => second,
            (ComposeMap one, ComposeMap two) => key == "logging" && Differ(one, two, "driver") ? two : MergeMaps(one, two),
            (ComposeList one, ComposeList two) when key is not ("command" or "entrypoint" or "test") => MergeLists(one, two, key),
            (ComposeMap one, ComposeList two) when HasVariableNames(two, key) => MergeLists(ToList(one), two, key),
            (ComposeList one, ComposeMap two) when HasVariableNames(one, key) => MergeLists(one, ToList(two), key),
            _ => second,
        };

    /// <summary>Strips leftover <c>!reset</c> entries, which had nothing to reset in an earlier file.</summary>
    /// <returns>The node without those entries.</returns>
    public static ComposeNode RemoveResets(ComposeNode node) =>
        node switch
        {
            ComposeMap map => map.With([
                .. map
                    .Entries.Where(static e => e.Value.Merge != MergeMode.Remove)
                    .Select(static e => e with { Value = RemoveResets(e.Value) }),
            ]),
            ComposeList list => new ComposeList(list.At, [.. list.Items.Select(RemoveResets)], list.Merge),
            _ => node,
        };

    private static ComposeMap MergeMaps(ComposeMap first, ComposeMap second)
    {
        first = MovedKeys.Reset(first, second);
        var merged = new List<ComposeEntry>();
        foreach (ComposeEntry entry in first.Entries)
        {
            if (second.FindEntry(entry.Key) is not { } later)
            {
                merged.Add(entry);
            }
            else if (later.Value.Merge != MergeMode.Remove)
            {
                merged.Add(later with { Value = Merge(entry.Value, later.Value, entry.Key) });
            }
        }

        return first.With([.. merged, .. second.Entries.Where(e => first.FindEntry(e.Key) is null)]);
    }

    private static ComposeList MergeLists(ComposeList first, ComposeList second, string key)
    {
        var merged = new List<ComposeNode>();
        var places = new Dictionary<string, List<int>>(StringComparer.Ordinal);
        foreach ((int index, ComposeNode item) in first.Items.Concat(second.Items).Index())
        {
            string identity = GetIdentity(item, key);
            List<int> same = identity.Length == 0 ? [] : CollectionsMarshal.GetValueRefOrAddDefault(places, identity, out _) ??= [];
            int existing = index < first.Items.Count ? -1 : same.FindIndex(place => !Differ(merged[place], item, "host_ip"));
            if (existing < 0)
            {
                same.Add(merged.Count);
                merged.Add(item);
            }
            else
            {
                merged[same[existing]] = item;
            }
        }

        return new ComposeList(first.At, merged, first.Merge);
    }

    // A list of names normalizes to a mapping unless a name contains an unexpanded variable. Lists under x- keys are excluded because they
    // are never normalized.
    private static bool HasVariableNames(ComposeList list, string key) =>
        !Shapes.IsExtensionKey(key)
        && list.Items.Any(static i => i is ComposeScalar name && name.Text.Contains('$', StringComparison.Ordinal));

    private static ComposeList ToList(ComposeMap map) => new(map.At, [.. map.Entries.Select(ToText)], map.Merge);

    private static ComposeScalar ToText(ComposeEntry entry) =>
        entry.Value switch
        {
            { Merge: not MergeMode.Remove } and ({ IsNull: true } or ComposeMap { Entries.Count: 0 }) => new ComposeScalar(
                entry.At,
                entry.Key
            ),
            ComposeScalar { Merge: not MergeMode.Remove } value => new ComposeScalar(entry.At, $"{entry.Key}={value.Text}"),
            _ => throw entry.Value.Reject(
                "this mapping is a list in another file, and a name in the list contains a variable: use a fixed name there"
            ),
        };

    // An item replaces an earlier one with the same identity. Items with an empty identity are always appended.
    private static string GetIdentity(ComposeNode node, string key) =>
        node switch
        {
            // The last env file wins, so do not deduplicate, which would change the order.
            _ when key == "env_file" => "",
            ComposeScalar scalar => scalar.Text,
            ComposeMap port when key == "ports" => port.Text("published") is { Length: > 0 } published
                ? $"{published}/{GetProtocol(port)}"
                : $"{port.Text("target")}/{GetProtocol(port)} (any port)",
            ComposeMap mount when key == "volumes" => mount.Text("target"),
            ComposeMap file when key is "secrets" or "configs" => file.Text("target") is { Length: > 0 } target
                ? target
                : file.Text("source"),
            _ => "",
        };

    private static string GetProtocol(ComposeMap port) => port.Text("protocol") is { Length: > 0 } protocol ? protocol : "tcp";

    private static bool Differ(ComposeNode first, ComposeNode second, string key) =>
        (first as ComposeMap)?.Text(key) is { Length: > 0 } one && (second as ComposeMap)?.Text(key) is { Length: > 0 } two && one != two;
}
