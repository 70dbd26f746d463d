// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Compose;

/// <summary>A YAML node in a Compose file: a scalar, list or mapping. Immutable.</summary>
/// <param name="at">The source location.</param>
/// <param name="size">The number of nodes in this subtree, including this one.</param>
/// <param name="merge">How this value merges with one from an earlier file.</param>
internal abstract class ComposeNode(ComposePosition at, int size, MergeMode merge)
{
    /// <summary>What a value counts as in <see cref="Length"/>, besides its text.</summary>
    public const int Overhead = 32;

    /// <summary>Gets the source location.</summary>
    public ComposePosition At { get; } = at;

    /// <summary>Gets the number of nodes in this subtree, including this one.</summary>
    public int Size { get; } = size;

    /// <summary>Gets the approximate number of characters in this subtree. It visits every node.</summary>
    public abstract long Length { get; }

    /// <summary>Gets how this value merges with one from an earlier file.</summary>
    public MergeMode Merge { get; } = merge;

    /// <summary>Gets the nesting depth below this node, which is 0 for a scalar.</summary>
    public virtual int Depth => 0;

    /// <summary>Gets whether this node is a YAML null.</summary>
    public virtual bool IsNull => false;

    /// <summary>Gets the node kind as it appears in error messages, such as "a list".</summary>
    public abstract string Kind { get; }

    /// <summary>Creates a copy with a different merge mode.</summary>
    /// <param name="mode">How this value merges with one from an earlier file.</param>
    /// <returns>The copy.</returns>
    public abstract ComposeNode With(MergeMode mode);

    /// <summary>Creates an error reporting that this value is invalid.</summary>
    /// <param name="problem">What is wrong and how to fix it.</param>
    /// <returns>The exception for the caller to throw.</returns>
    public SwarmException Reject(string problem) => ComposeRules.Value.Rejection(At, problem);

    /// <summary>Creates an error reporting that this node is the wrong kind.</summary>
    /// <returns>The exception for the caller to throw.</returns>
    public SwarmException Expected(string expected) => ComposeRules.Kind.Rejection(At, expected, Kind);
}

/// <summary>A list of values. Immutable.</summary>
/// <param name="at">The source location.</param>
/// <param name="items">The values.</param>
/// <param name="merge">How this value merges with one from an earlier file.</param>
internal sealed class ComposeList(ComposePosition at, IReadOnlyList<ComposeNode> items, MergeMode merge = MergeMode.Combine)
    : ComposeNode(at, 1 + items.Sum(static i => i.Size), merge)
{
    /// <summary>Gets the values.</summary>
    public IReadOnlyList<ComposeNode> Items => items;

    public override int Depth => items.Count == 0 ? 0 : 1 + items.Max(static i => i.Depth);

    public override long Length => Overhead + items.Sum(static i => i.Length);

    public override string Kind => "a list";

    public override ComposeNode With(MergeMode mode) => new ComposeList(At, items, mode);
}

/// <summary>
/// A YAML scalar: string, number, boolean or null. The original text is preserved, so <c>1.10</c> stays <c>1.10</c>. Immutable.
/// </summary>
/// <param name="at">The source location.</param>
/// <param name="text">The text, without quotes.</param>
/// <param name="isQuoted">Whether to treat the value as a string, even if it looks like a number.</param>
/// <param name="merge">How this value merges with one from an earlier file.</param>
internal sealed class ComposeScalar(ComposePosition at, string text, bool isQuoted = true, MergeMode merge = MergeMode.Combine)
    : ComposeNode(at, 1, merge)
{
    public string Text => text;

    /// <summary>Gets whether the value is treated as a string, even if it looks like a number.</summary>
    public bool IsQuoted => isQuoted;

    public override bool IsNull => !isQuoted && text is "" or "~" or "null" or "Null" or "NULL";

    public override long Length => Overhead + text.Length;

    public override string Kind => IsNull ? "empty" : "a scalar";

    public override ComposeNode With(MergeMode mode) => new ComposeScalar(At, text, isQuoted, mode);

    /// <summary>Parses the text.</summary>
    /// <typeparam name="T">The type of the result.</typeparam>
    /// <param name="parse">The parser. Its error message should describe the expected format.</param>
    /// <returns>The result.</returns>
    /// <exception cref="SwarmException">The value is not in the expected format. The message starts with its location.</exception>
    public T Parse<T>(Func<string, T> parse)
    {
        try
        {
            return parse(text);
        }
        catch (SwarmException e)
        {
            throw Reject($"\"{text}\" is not valid: {e.Explain()}");
        }
    }
}

/// <summary>A value's source location, used as the prefix of error messages.</summary>
/// <param name="File">The file name, as the user specified it.</param>
/// <param name="Line">The one-based line number, or 0 if the value is not in the file.</param>
/// <param name="Path">The key path, such as <c>services.web.ports</c>, or an empty string for the document root.</param>
internal readonly record struct ComposePosition(string File, int Line, string Path)
{
    /// <summary>Gets the location of a child key.</summary>
    /// <returns>The child's location.</returns>
    public ComposePosition At(string key, int line) => new(File, line, Path.Length == 0 ? key : $"{Path}.{key}");

    /// <summary>Formats the location.</summary>
    /// <returns>A string such as <c>compose.yml:7: services.web.ports</c>.</returns>
    public override string ToString() => (Line > 0 ? $"{File}:{Line}" : File) + (Path.Length == 0 ? "" : $": {Path}");
}

/// <summary>Specifies how a value merges with one from an earlier file.</summary>
internal enum MergeMode
{
    /// <summary>Both values are combined. This is the default.</summary>
    Combine,

    /// <summary>The later value replaces the earlier one (<c>!override</c>).</summary>
    Replace,

    /// <summary>The key is removed (<c>!reset</c>).</summary>
    Remove,
}
