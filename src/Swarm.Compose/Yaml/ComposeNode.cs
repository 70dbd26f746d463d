// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Compose;

/// <summary>A value of a Compose file: a text, a list or a mapping. Immutable.</summary>
/// <param name="at">The place of the value.</param>
/// <param name="size">The number of values in this value, including itself.</param>
/// <param name="merge">What happens to the value of an earlier file.</param>
internal abstract class ComposeNode(ComposePosition at, int size, MergeMode merge)
{
    /// <summary>Gets the place of the value.</summary>
    public ComposePosition At { get; } = at;

    /// <summary>Gets the number of values in this value, including itself.</summary>
    public int Size { get; } = size;

    /// <summary>Gets what happens to the value of an earlier file.</summary>
    public MergeMode Merge { get; } = merge;

    /// <summary>Gets the number of levels below this value. 0 for a text.</summary>
    public virtual int Depth => 0;

    /// <summary>Gets whether the key has no value.</summary>
    public virtual bool IsNull => false;

    /// <summary>Gets the kind of the value for error messages, with its article.</summary>
    public abstract string Kind { get; }

    /// <summary>Creates a copy that is merged in another way.</summary>
    /// <param name="mode">What happens to the value of an earlier file.</param>
    /// <returns>The copy.</returns>
    public abstract ComposeNode With(MergeMode mode);

    /// <summary>Creates the error for a value that is not valid.</summary>
    /// <param name="problem">What is wrong, and what to do.</param>
    /// <returns>The error. The caller must throw it.</returns>
    public SwarmException Reject(string problem) => ComposeRules.Value.Rejection(At, problem);

    /// <summary>Creates the error for a value of another kind.</summary>
    /// <returns>The error. The caller must throw it.</returns>
    public SwarmException Expected(string expected) => ComposeRules.Kind.Rejection(At, expected, Kind);
}

/// <summary>A list of values. Immutable.</summary>
/// <param name="at">The place of the list.</param>
/// <param name="items">The values.</param>
/// <param name="merge">What happens to the value of an earlier file.</param>
internal sealed class ComposeList(ComposePosition at, IReadOnlyList<ComposeNode> items, MergeMode merge = MergeMode.Combine)
    : ComposeNode(at, 1 + items.Sum(static i => i.Size), merge)
{
    /// <summary>Gets the values.</summary>
    public IReadOnlyList<ComposeNode> Items => items;

    public override int Depth => items.Count == 0 ? 0 : 1 + items.Max(static i => i.Depth);

    public override string Kind => "a list";

    public override ComposeNode With(MergeMode mode) => new ComposeList(At, items, mode);
}

/// <summary>A text, a number, a truth value or nothing. The text is as in the file: <c>1.10</c> stays <c>1.10</c>. Immutable.</summary>
/// <param name="at">The place of the value.</param>
/// <param name="text">The text, without quotes.</param>
/// <param name="isQuoted">True if the value is a text, also if it looks like a number.</param>
/// <param name="merge">What happens to the value of an earlier file.</param>
internal sealed class ComposeScalar(ComposePosition at, string text, bool isQuoted = true, MergeMode merge = MergeMode.Combine)
    : ComposeNode(at, 1, merge)
{
    public string Text => text;

    /// <summary>Gets whether the value is a text, also if it looks like a number.</summary>
    public bool IsQuoted => isQuoted;

    public override bool IsNull => !isQuoted && text is "" or "~" or "null" or "Null" or "NULL";

    public override string Kind => IsNull ? "empty" : "a text";

    public override ComposeNode With(MergeMode mode) => new ComposeScalar(At, text, isQuoted, mode);

    /// <summary>Parses the text.</summary>
    /// <typeparam name="T">The type of the result.</typeparam>
    /// <param name="parse">Parses a text. Its error describes the valid format.</param>
    /// <returns>The result.</returns>
    /// <exception cref="SwarmException">The text has another format. The message starts with the place of the value.</exception>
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

/// <summary>The place of a value in a file. Error messages start with it.</summary>
/// <param name="File">The name of the file, as the user wrote it.</param>
/// <param name="Line">The line, from 1. 0 if the value is not in the file.</param>
/// <param name="Path">The keys that lead to the value, for example <c>services.web.ports</c>. Empty for the complete file.</param>
internal readonly record struct ComposePosition(string File, int Line, string Path)
{
    /// <summary>Gets the place of a value below this place.</summary>
    /// <returns>The place.</returns>
    public ComposePosition At(string key, int line) => new(File, line, Path.Length == 0 ? key : $"{Path}.{key}");

    /// <summary>Formats the place.</summary>
    /// <returns>For example <c>compose.yml:7: services.web.ports</c>.</returns>
    public override string ToString() => (Line > 0 ? $"{File}:{Line}" : File) + (Path.Length == 0 ? "" : $": {Path}");
}

/// <summary>The ways to merge a value with the value of an earlier file.</summary>
internal enum MergeMode
{
    /// <summary>Both values are combined. This is the default.</summary>
    Combine,

    /// <summary>The later value replaces the earlier value. The tag <c>!override</c> selects it.</summary>
    Replace,

    /// <summary>The key is removed. The tag <c>!reset</c> selects it.</summary>
    Remove,
}
