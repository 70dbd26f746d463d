// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Compose;

/// <summary>Merges the long forms of two files. The Compose specification defines the rules.</summary>
/// <remarks>
/// Mappings are merged key by key, and lists are joined. Some lists replace each other: commands and health checks. Ports, mounts, secrets
/// and configs replace an earlier value for the same port or path.
/// </remarks>
internal static class ComposeMerger
{
    /// <summary>Merges two values.</summary>
    /// <param name="first">The value of the earlier file.</param>
    /// <param name="second">The value of the later file. It has priority.</param>
    /// <param name="key">The key of both values.</param>
    /// <returns>The merged value.</returns>
    public static ComposeNode Merge(ComposeNode first, ComposeNode second, string key = "") =>
        (first, second) switch
        {
            _ when second.Merge == MergeMode.Replace => second,
            (ComposeMap one, ComposeMap two) => key == "logging" && HasOtherDriver(one, two) ? two : MergeMaps(one, two),
            (ComposeList one, ComposeList two) when key is not ("command" or "entrypoint" or "test") => MergeLists(one, two, key),
            (ComposeMap one, ComposeList two) when HasVariableNames(two, key) => MergeLists(ToList(one), two, key),
            (ComposeList one, ComposeMap two) when HasVariableNames(one, key) => MergeLists(one, ToList(two), key),
            _ => second,
        };

    /// <summary>Removes the values with the tag <c>!reset</c>. They have no effect if no earlier file has their keys.</summary>
    /// <returns>The value without them.</returns>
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
        List<ComposeEntry> merged = [.. MovedKeys.Reset(first, second).Entries];
        foreach (ComposeEntry entry in second.Entries)
        {
            int existing = merged.FindIndex(e => e.Key == entry.Key);
            if (existing < 0)
            {
                merged.Add(entry);
            }
            else if (entry.Value.Merge == MergeMode.Remove)
            {
                merged.RemoveAt(existing);
            }
            else
            {
                merged[existing] = entry with { Value = Merge(merged[existing].Value, entry.Value, entry.Key) };
            }
        }

        return first.With(merged);
    }

    private static ComposeList MergeLists(ComposeList first, ComposeList second, string key)
    {
        List<ComposeNode> merged = [.. first.Items];
        foreach (ComposeNode item in second.Items)
        {
            string identity = GetIdentity(item, key);
            int existing = identity.Length == 0 ? -1 : merged.FindIndex(i => GetIdentity(i, key) == identity);
            if (existing < 0)
            {
                merged.Add(item);
            }
            else
            {
                merged[existing] = item;
            }
        }

        return new ComposeList(first.At, merged, first.Merge);
    }

    // The long form of names is a mapping. Only names with variables that stay as they are remain in a list. Other lists are below x- keys,
    // where values have no long form.
    private static bool HasVariableNames(ComposeList list, string key) =>
        !Shapes.IsFree(key) && list.Items.Any(static i => i is ComposeScalar name && name.Text.Contains('$', StringComparison.Ordinal));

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

    // Two values with the same identity exclude each other. Values without an identity are all kept.
    private static string GetIdentity(ComposeNode node, string key) =>
        node switch
        {
            // The last file has priority, so its place must not change.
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

    private static bool HasOtherDriver(ComposeMap first, ComposeMap second) =>
        second.Text("driver") is { Length: > 0 } driver && first.Text("driver") is { Length: > 0 } other && driver != other;
}
