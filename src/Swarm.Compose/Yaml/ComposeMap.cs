// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Compose;

/// <summary>A mapping from keys to values, in the order of the file. Immutable.</summary>
/// <param name="at">The place of the mapping.</param>
/// <param name="entries">The keys and values. Each key occurs once.</param>
/// <param name="merge">What happens to the value of an earlier file.</param>
internal sealed class ComposeMap(ComposePosition at, IReadOnlyList<ComposeEntry> entries, MergeMode merge = MergeMode.Combine)
    : ComposeNode(at, 1 + entries.Sum(static e => e.Value.Size), merge)
{
    /// <summary>A mapping without keys.</summary>
    public static readonly ComposeMap Empty = new(new ComposePosition("", 0, ""), []);

    /// <summary>Gets the keys and values.</summary>
    public IReadOnlyList<ComposeEntry> Entries => entries;

    public override int Depth => entries.Count == 0 ? 0 : 1 + entries.Max(static e => e.Value.Depth);

    public override string Kind => "a mapping";

    /// <summary>Finds a value.</summary>
    /// <returns>The value. Null if there is no such key, or if it has no value.</returns>
    public ComposeNode? Find(string key) => FindAny(key) is { IsNull: false } value ? value : null;

    /// <summary>Finds a value, also if it is empty. An empty value with the tag <c>!reset</c> removes the value of an earlier file.</summary>
    /// <returns>The value. Null if there is no such key.</returns>
    public ComposeNode? FindAny(string key) => entries.FirstOrDefault(e => e.Key == key)?.Value;

    /// <summary>Gets a text.</summary>
    /// <returns>The text. Empty if there is none.</returns>
    public string Text(string key) => (Find(key) as ComposeScalar)?.Text ?? "";

    /// <summary>Gets a text that has a default. An empty text also means the default.</summary>
    public string Text(string key, string otherwise) => Text(key) is { Length: > 0 } text ? text : otherwise;

    /// <summary>Gets a truth value.</summary>
    /// <returns>False if there is none.</returns>
    public bool Flag(string key) => Parse(key, ComposeText.ParseFlag, false);

    /// <summary>Gets a duration.</summary>
    /// <returns>The duration. Null if there is none.</returns>
    public TimeSpan? Time(string key) => (Find(key) as ComposeScalar)?.Parse(GoDuration.Parse);

    /// <summary>Gets the value with the name of a word. The shape of the key has checked the word.</summary>
    public T Word<T>(string key, T otherwise)
        where T : struct, Enum => SpecText.ParseWord<T>(Text(key)) ?? otherwise;

    /// <summary>Gets a value that has a format.</summary>
    /// <typeparam name="T">The type of the value.</typeparam>
    /// <param name="parse">Parses the text.</param>
    /// <param name="otherwise">The result if there is no value.</param>
    /// <returns>The value.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The text has another format.</exception>
    public T Parse<T>(string key, Func<string, T> parse, T otherwise) =>
        Find(key) is ComposeScalar scalar ? scalar.Parse(parse) : otherwise;

    /// <summary>Gets a mapping.</summary>
    /// <returns>The mapping. Null if there is none.</returns>
    public ComposeMap? Map(string key) => Find(key) as ComposeMap;

    /// <summary>Gets the values of a list.</summary>
    /// <returns>The values. Empty if there is no list.</returns>
    public IReadOnlyList<ComposeNode> List(string key) => (Find(key) as ComposeList)?.Items ?? [];

    /// <summary>Gets the texts of a list.</summary>
    /// <returns>The texts. Empty if there is no list.</returns>
    public IEnumerable<string> Texts(string key) => List(key).OfType<ComposeScalar>().Select(static s => s.Text);

    public override ComposeNode With(MergeMode mode) => new ComposeMap(At, entries, mode);

    /// <summary>Creates a copy with other entries.</summary>
    /// <returns>The copy.</returns>
    public ComposeMap With(IReadOnlyList<ComposeEntry> changed) => new(At, changed, Merge);

    /// <summary>Creates a copy with another value.</summary>
    /// <param name="key">The key. The copy has it at the same place, or at the end if it is new.</param>
    /// <returns>The copy.</returns>
    public ComposeMap With(string key, ComposeNode value)
    {
        var added = new ComposeEntry(key, value.At, value);
        return entries.Any(e => e.Key == key)
            ? With([.. entries.Select(e => e.Key == key ? e with { Value = value } : e)])
            : With([.. entries, added]);
    }

    /// <summary>Creates a copy without some keys.</summary>
    /// <returns>The copy.</returns>
    public ComposeMap Without(params string[] keys) => With([.. entries.Where(e => !keys.Contains(e.Key))]);

    /// <summary>Creates a copy with a value below other mappings, if there is no value yet.</summary>
    /// <param name="path">The keys that lead to the value. Missing mappings are created.</param>
    /// <returns>The copy.</returns>
    public ComposeMap WithDefault(ComposeNode value, params ReadOnlySpan<string> path)
    {
        if (path.Length == 1)
        {
            return Find(path[0]) is null ? With(path[0], value) : this;
        }

        // The new value belongs to this file, so the tag !reset of the mapping must not remove it.
        ComposeMap below = FindAny(path[0]) switch
        {
            { Merge: MergeMode.Remove } => new ComposeMap(value.At, [], MergeMode.Replace),
            ComposeMap map => map,
            _ => new ComposeMap(value.At, []),
        };
        return With(path[0], below.WithDefault(value, path[1..]));
    }
}

/// <summary>A key of a mapping, and its value. Immutable.</summary>
internal sealed record ComposeEntry(string Key, ComposePosition At, ComposeNode Value);
