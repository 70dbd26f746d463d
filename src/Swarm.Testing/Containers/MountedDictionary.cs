// SPDX-License-Identifier: Apache-2.0
using System.Collections;
using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;

namespace Swarm.Testing;

/// <summary>Values by absolute path. Those below a mount point are kept in that volume's dictionary. Thread-safe.</summary>
/// <remarks>A single mounted file is a dictionary whose only key is empty.</remarks>
/// <param name="mounts">The dictionaries and their mount points, innermost first. The last one is the root, whose path is empty.</param>
internal sealed class MountedDictionary<T>((string Target, ConcurrentDictionary<string, T> Items)[] mounts) : IDictionary<string, T>
{
    public ICollection<string> Keys => [.. this.Select(static entry => entry.Key)];

    public ICollection<T> Values => [.. this.Select(static entry => entry.Value)];

    public int Count => Keys.Count;

    public bool IsReadOnly => false;

    public T this[string key]
    {
        get => Find(key, out string path)[path];
        set => Find(key, out string path)[path] = value;
    }

    public void Add(string key, T value) => Find(key, out string path).Add(path, value);

    public void Add(KeyValuePair<string, T> item) => Add(item.Key, item.Value);

    public void Clear() => Array.ForEach(mounts, static mount => mount.Items.Clear());

    public bool Contains(KeyValuePair<string, T> item) => Find(item.Key, out string path).Contains(new(path, item.Value));

    public bool ContainsKey(string key) => Find(key, out string path).ContainsKey(path);

    public void CopyTo(KeyValuePair<string, T>[] array, int arrayIndex) => List().CopyTo(array, arrayIndex);

    public bool Remove(string key) => Find(key, out string path).Remove(path);

    public bool Remove(KeyValuePair<string, T> item) =>
        Find(item.Key, out string path).Remove(new KeyValuePair<string, T>(path, item.Value));

    public bool TryGetValue(string key, [MaybeNullWhen(false)] out T value) => Find(key, out string path).TryGetValue(path, out value);

    public T? GetValueOrDefault(string key) => TryGetValue(key, out T? value) ? value : default;

    public IEnumerator<KeyValuePair<string, T>> GetEnumerator() => List().GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    private List<KeyValuePair<string, T>> List() =>
        [
            .. mounts
                .SelectMany(static mount => mount.Items.Select(entry => KeyValuePair.Create(mount.Target + entry.Key, entry.Value)))
                .OrderBy(static entry => entry.Key, StringComparer.Ordinal),
        ];

    private IDictionary<string, T> Find(string key, out string path)
    {
        (string target, ConcurrentDictionary<string, T> items) = mounts.FirstOrDefault(
            mount => key.StartsWith($"{mount.Target}/", StringComparison.Ordinal) || (key == mount.Target && mount.Items.ContainsKey("")),
            mounts[^1]
        );
        path = key[target.Length..];
        return items;
    }
}
