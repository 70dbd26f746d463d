// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Compose;

/// <summary>The forms of values that several keys have.</summary>
internal static class Shapes
{
    /// <summary>A text. Numbers are texts, too.</summary>
    public static readonly Shape Text = static (node, _) => RequireScalar(node);

    /// <summary>A whole number that is not negative.</summary>
    public static readonly Shape Number = Value(ComposeText.ParseNumber);

    /// <summary>True or false.</summary>
    public static readonly Shape Flag = Value(ComposeText.ParseFlag);

    /// <summary>A duration, for example <c>1m30s</c>.</summary>
    public static readonly Shape Duration = Value(GoDuration.Parse);

    /// <summary>A number of bytes, for example <c>512m</c>.</summary>
    public static readonly Shape Bytes = Value(SpecText.ParseBytes);

    /// <summary>One text or a list of texts. The long form is a list.</summary>
    public static readonly Shape Texts = static (node, scope) =>
        node is ComposeScalar ? new ComposeList(node.At, [node], node.Merge) : List(Text)(node, scope);

    /// <summary>A command line, or the list of its words. The long form is a list.</summary>
    public static readonly Shape Words = static (node, scope) =>
    {
        if (scope.Keeps(node))
        {
            return node;
        }

        if (node is ComposeScalar scalar)
        {
            return new ComposeList(node.At, [.. scalar.Parse(SpecText.SplitWords).Select(w => new ComposeScalar(node.At, w))], node.Merge);
        }

        return List(Text)(node, scope);
    };

    /// <summary>A mapping of texts, or a list of NAME=VALUE. The long form is a mapping. Names without a value have an empty text.</summary>
    public static readonly Shape Labels = static (node, scope) => ReadPairs(node, scope, static at => new ComposeScalar(at, ""));

    /// <summary>A mapping of texts, or a list of NAME=VALUE. The long form is a mapping. Names without a value have no value.</summary>
    public static readonly Shape Pairs = static (node, scope) =>
        ReadPairs(node, scope, static at => new ComposeScalar(at, "", isQuoted: false));

    /// <summary>Creates the form of a text that has a format.</summary>
    /// <param name="parse">Parses the text. Its error describes the format.</param>
    /// <returns>The form.</returns>
    public static Shape Value<T>(Func<string, T> parse) =>
        (node, scope) =>
        {
            ComposeScalar scalar = RequireScalar(node);
            if (!scope.Keeps(scalar))
            {
                scalar.Parse(parse);
            }

            return node;
        };

    /// <summary>Creates the form of a text that must be one of several words.</summary>
    /// <returns>The form.</returns>
    public static Shape OneOf(params string[] words) =>
        Value(text =>
            words.Contains(text)
                ? text
                : throw new SwarmException(
                    SwarmErrorCode.InvalidArgument,
                    words.Length == 1 ? $"use {words[0]}" : $"use {string.Join(", ", words[..^1])} or {words[^1]}"
                )
        );

    /// <summary>Creates the form of the permissions of a file. As in Docker Compose, a text is an octal number, and a number is as in YAML.</summary>
    /// <param name="max">The highest valid mode.</param>
    /// <returns>The form.</returns>
    public static Shape Mode(uint max) =>
        (node, scope) =>
        {
            ComposeScalar scalar = RequireScalar(node);
            if (scope.Keeps(scalar))
            {
                return node;
            }

            bool isDecimal = !scalar.Text.StartsWith('0');
            scalar = isDecimal && scalar.IsQuoted ? new ComposeScalar(node.At, "0" + scalar.Text, isQuoted: true, node.Merge) : scalar;
            scalar.Parse(text => ComposeText.ParseMode(text, max));
            if (isDecimal && !scalar.IsQuoted && scalar.Text.Length > 2 && !scalar.Text.AsSpan().ContainsAnyExceptInRange('0', '7'))
            {
                scope.Warn(node.At, $"{scalar.Text} is a decimal number: write 0{scalar.Text} if you mean the octal permissions");
            }

            return scalar;
        };

    /// <summary>Creates the form of a list.</summary>
    /// <param name="item">The form of each value.</param>
    /// <returns>The form.</returns>
    public static Shape List(Shape item) =>
        (node, scope) =>
            node is ComposeList list
                ? new ComposeList(list.At, [.. list.Items.Select(i => Apply(item, i, scope)).OfType<ComposeNode>()], list.Merge)
                : throw node.Expected("a list");

    /// <summary>Creates the form of a mapping with any names, for example of all services. A name without a value has an empty mapping.</summary>
    /// <param name="value">The form of each value.</param>
    /// <returns>The form.</returns>
    public static Shape Named(Shape value) =>
        (node, scope) =>
        {
            ComposeMap map = RequireMap(node);
            var entries = new List<ComposeEntry>(map.Entries.Count);
            foreach (ComposeEntry entry in map.Entries)
            {
                ComposeNode given = entry.Value.IsNull ? new ComposeMap(entry.At, [], entry.Value.Merge) : entry.Value;
                if (Apply(value, given, scope) is { } result)
                {
                    entries.Add(entry with { Value = result });
                }
            }

            return map.With(entries);
        };

    /// <summary>Creates the form of a mapping with fixed keys. Keys without a value are removed.</summary>
    /// <param name="keys">The form of the value of each key.</param>
    /// <returns>The form.</returns>
    /// <remarks>Keys that start with <c>x-</c> are valid everywhere. They stay as they are.</remarks>
    public static Shape Keys(Dictionary<string, Shape> keys) =>
        (node, scope) =>
        {
            ComposeMap map = RequireMap(node);
            var entries = new List<ComposeEntry>(map.Entries.Count);
            List<ComposeEntry> unknown = [];
            foreach (ComposeEntry entry in map.Entries)
            {
                if (keys.TryGetValue(entry.Key, out Shape? shape))
                {
                    bool hasValue = !entry.Value.IsNull || entry.Value.Merge == MergeMode.Remove;
                    if (hasValue && Apply(shape, entry.Value, scope) is { } value)
                    {
                        entries.Add(entry with { Value = value });
                    }
                }
                else if (IsFree(entry.Key))
                {
                    entries.Add(entry);
                }
                else
                {
                    unknown.Add(entry);
                }
            }

            return unknown.Count == 0 ? map.With(entries) : throw UnknownKeys.Reject(unknown, keys.Keys);
        };

    /// <summary>Creates the form of a key that has no effect in a cluster. The user receives a warning.</summary>
    /// <param name="reason">Why it has no effect, or what to do.</param>
    /// <returns>The form.</returns>
    public static Shape Ignored(string reason) =>
        (node, scope) =>
        {
            scope.Warn(node.At, $"this key is ignored: {reason}");
            return null;
        };

    /// <summary>Gets whether a key can have any value.</summary>
    public static bool IsFree(string key) => key.StartsWith("x-", StringComparison.Ordinal);

    public static ComposeMap RequireMap(ComposeNode node) => node as ComposeMap ?? throw node.Expected("a mapping");

    /// <summary>Requires a text.</summary>
    /// <returns>The text.</returns>
    public static ComposeScalar RequireScalar(ComposeNode node) =>
        node is ComposeScalar { IsNull: false } scalar ? scalar : throw node.Expected("a text");

    private static ComposeNode? Apply(Shape shape, ComposeNode node, ComposeScope scope) =>
        node.Merge == MergeMode.Remove ? node : shape(node, scope);

    // With another text than Docker's, the tasks would restart whenever the other program deploys the file.
    private static ComposeScalar Normalize(ComposeScalar value, ComposeScope scope)
    {
        string text = value.IsQuoted ? value.Text : ComposeText.Normalize(value.Text);
        if (text == value.Text)
        {
            return value;
        }

        scope.Warn(value.At, $"{value.Text} becomes {text}, as in Docker: add quotes to keep it");
        return new ComposeScalar(value.At, text, isQuoted: true, value.Merge);
    }

    private static ComposeNode ReadPairs(ComposeNode node, ComposeScope scope, Func<ComposePosition, ComposeScalar> createMissing)
    {
        if (node is ComposeMap map)
        {
            ComposeEntry ReadPair(ComposeEntry pair)
            {
                if (pair.Value.Merge == MergeMode.Remove)
                {
                    return pair;
                }

                return pair with
                {
                    Value = pair.Value.IsNull ? createMissing(pair.At) : Normalize(RequireScalar(pair.Value), scope),
                };
            }

            return map.With([.. map.Entries.Select(ReadPair)]);
        }

        ComposeScalar[] items = [.. (node as ComposeList ?? throw node.Expected("a mapping or a list")).Items.Select(RequireScalar)];
        if (Array.Exists(items, i => scope.Keeps(i.Text.Split('=')[0])))
        {
            // The keys of a mapping cannot contain variables, so this list has no long form.
            return node;
        }

        var pairs = new ComposeMap(node.At, [], node.Merge);
        foreach (ComposeScalar item in items)
        {
            string text = item.Text;
            (string name, string value) = SpecText.ParsePair(text);
            pairs = pairs.With(name, name.Length == text.Length ? createMissing(item.At) : new ComposeScalar(item.At, value));
        }

        return pairs;
    }
}

/// <summary>
/// Checks a value, and brings it into its long form. Compose files have short forms for many values, for example <c>8080:80</c> for a port.
/// After this step, each value has only one form. So files can be merged, and only one form must be converted to a spec.
/// </summary>
/// <param name="node">The value, without variables. It is not null.</param>
/// <param name="scope">The surroundings of the file.</param>
/// <returns>The long form. Null removes the key.</returns>
/// <exception cref="Swarm.Core.SwarmException">The value is not valid. The message starts with its place.</exception>
internal delegate ComposeNode? Shape(ComposeNode node, ComposeScope scope);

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
        string? similar = SpecText.FindSimilar(key, known, MaxDifference);
        string advice = similar is null ? "" : $": use {similar}";
        string others = string.Join(", ", unknown.Skip(1).Select(static e => $"{e.Key} in line {e.At.Line}"));
        return ComposeRules.UnknownKey.Rejection(unknown[0].At, advice + (others.Length > 0 ? $". More unknown keys: {others}" : ""));
    }
}
