// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Compose;

/// <summary>A YAML mapping that preserves key order. Immutable.</summary>
/// <param name="at">The source location.</param>
/// <param name="entries">The entries, whose keys must be unique.</param>
/// <param name="merge">How this value merges with one from an earlier file.</param>
internal sealed class ComposeMap(ComposePosition at, IReadOnlyList<ComposeEntry> entries, MergeMode merge = MergeMode.Combine)
    : ComposeNode(at, 1 + entries.Sum(static e => e.Value.Size), merge)
{
    /// <summary>An empty mapping.</summary>
    public static readonly ComposeMap Empty = new(new ComposePosition("", 0, ""), []);

    // Up to this many entries, a search is cheaper than an index.
    private const int MaxSearched = 32;

    private ILookup<string, ComposeEntry>? _index;

    /// <summary>Gets the keys and values.</summary>
    public IReadOnlyList<ComposeEntry> Entries => entries;

    public override int Depth => entries.Count == 0 ? 0 : 1 + entries.Max(static e => e.Value.Depth);

    public override long Length => Overhead + entries.Sum(static e => e.Key.Length + e.Value.Length);

    public override string Kind => "a mapping";

    /// <summary>Finds a value.</summary>
    /// <returns>The value, or null if the key is missing or has no value.</returns>
    public ComposeNode? Find(string key) => FindAny(key) is { IsNull: false } value ? value : null;

    /// <summary>Finds a value even if it is a YAML null, which matters when it carries a <c>!reset</c> tag.</summary>
    /// <returns>The value, or null if the key is missing.</returns>
    public ComposeNode? FindAny(string key) => FindEntry(key)?.Value;

    /// <summary>Finds an entry, or returns null if the key is missing.</summary>
    public ComposeEntry? FindEntry(string key) =>
        entries.Count <= MaxSearched
            ? entries.FirstOrDefault(e => e.Key == key)
            : (_index ??= entries.ToLookup(static e => e.Key, StringComparer.Ordinal))[key].FirstOrDefault();

    /// <summary>Gets a string value.</summary>
    /// <returns>The value, or an empty string if it is missing.</returns>
    public string Text(string key) => (Find(key) as ComposeScalar)?.Text ?? "";

    /// <summary>Gets a string value, or the given default if it is missing or empty.</summary>
    public string Text(string key, string otherwise) => Text(key) is { Length: > 0 } text ? text : otherwise;

    /// <summary>Gets a boolean value.</summary>
    /// <returns>The value, or false if it is missing.</returns>
    public bool Flag(string key) => Parse(key, ComposeText.ParseFlag, false);

    /// <summary>Gets a duration.</summary>
    /// <returns>The duration, or null if it is missing.</returns>
    public TimeSpan? Time(string key) => (Find(key) as ComposeScalar)?.Parse(ComposeText.ParseDuration);

    /// <summary>Gets an enum value by name. The key's shape has already validated it.</summary>
    public T Word<T>(string key, T otherwise)
        where T : struct, Enum => SpecParser.ParseEnum<T>(Text(key)) ?? otherwise;

    /// <summary>Gets and parses a scalar value.</summary>
    /// <typeparam name="T">The type of the value.</typeparam>
    /// <param name="parse">The parser.</param>
    /// <param name="otherwise">The default to return if the value is missing.</param>
    /// <returns>The value.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The value is not in the expected format.</exception>
    public T Parse<T>(string key, Func<string, T> parse, T otherwise) =>
        Find(key) is ComposeScalar scalar ? scalar.Parse(parse) : otherwise;

    /// <summary>Gets a mapping.</summary>
    /// <returns>The mapping, or null if it is missing.</returns>
    public ComposeMap? Map(string key) => Find(key) as ComposeMap;

    /// <summary>Gets the items in a list.</summary>
    /// <returns>The items, or an empty list if the key is missing.</returns>
    public IReadOnlyList<ComposeNode> List(string key) => (Find(key) as ComposeList)?.Items ?? [];

    /// <summary>Gets the strings in a list.</summary>
    /// <returns>The strings, or an empty sequence if the key is missing.</returns>
    public IEnumerable<string> Texts(string key) => List(key).OfType<ComposeScalar>().Select(static s => s.Text);

    public override ComposeNode With(MergeMode mode) => new ComposeMap(At, entries, mode);

    /// <summary>Creates a copy with the specified entries.</summary>
    /// <returns>The copy.</returns>
    public ComposeMap With(IReadOnlyList<ComposeEntry> changed) => new(At, changed, Merge);

    /// <summary>Creates a copy with a key set to the specified value.</summary>
    /// <param name="key">The key. An existing key keeps its position, and a new one is appended.</param>
    /// <returns>The copy.</returns>
    public ComposeMap With(string key, ComposeNode value)
    {
        var added = new ComposeEntry(key, value.At, value);
        return entries.Any(e => e.Key == key)
            ? With([.. entries.Select(e => e.Key == key ? e with { Value = value } : e)])
            : With([.. entries, added]);
    }

    /// <summary>Creates a copy without the specified keys.</summary>
    /// <returns>The copy.</returns>
    public ComposeMap Without(params string[] keys) => With([.. entries.Where(e => !keys.Contains(e.Key))]);

    /// <summary>Creates a copy with a value set at a nested path, unless one is already there.</summary>
    /// <param name="path">The key path. Missing intermediate mappings are created.</param>
    /// <returns>The copy.</returns>
    public ComposeMap WithDefault(ComposeNode value, params ReadOnlySpan<string> path)
    {
        if (path.Length == 1)
        {
            return Find(path[0]) is null ? With(path[0], value) : this;
        }

        // A !reset on the parent applies only to earlier files, so turn it into an override to keep the new value.
        ComposeMap below = FindAny(path[0]) switch
        {
            { Merge: MergeMode.Remove } => new ComposeMap(value.At, [], MergeMode.Replace),
            ComposeMap map => map,
            _ => new ComposeMap(value.At, []),
        };
        return With(path[0], below.WithDefault(value, path[1..]));
    }
}

/// <summary>A key/value pair in a mapping. Immutable.</summary>
internal sealed record ComposeEntry(string Key, ComposePosition At, ComposeNode Value);
