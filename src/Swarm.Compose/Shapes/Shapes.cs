// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Compose;

/// <summary>Reusable shapes for validating and normalizing Compose values.</summary>
internal static class Shapes
{
    /// <summary>A string. Numbers are accepted as strings.</summary>
    public static readonly Shape Text = static (node, _) => RequireScalar(node);

    /// <summary>A non-negative integer.</summary>
    public static readonly Shape Number = WithFloats(Value(ComposeText.ParseNumber));

    /// <summary>A boolean.</summary>
    public static readonly Shape Flag = Value(ComposeText.ParseFlag);

    /// <summary>A duration, for example <c>1m30s</c>.</summary>
    public static readonly Shape Duration = Value(ComposeText.ParseDuration);

    /// <summary>A number of bytes, for example <c>512m</c>.</summary>
    public static readonly Shape Bytes = WithFloats(Value(SpecParser.ParseBytes));

    /// <summary>A string or a list of strings. Normalizes to a list.</summary>
    public static readonly Shape Strings = static (node, scope) =>
        node is ComposeScalar ? new ComposeList(node.At, [node], node.Merge) : List(Text)(node, scope);

    /// <summary>A command line or a list of arguments. Normalizes to a list.</summary>
    public static readonly Shape Words = static (node, scope) =>
    {
        if (scope.Keeps(node))
        {
            return node;
        }

        if (node is ComposeScalar scalar)
        {
            return new ComposeList(
                node.At,
                [.. scalar.Parse(SpecParser.SplitWords).Select(w => new ComposeScalar(node.At, w))],
                node.Merge
            );
        }

        return List(Text)(node, scope);
    };

    /// <summary>
    /// A string mapping or a list of NAME=VALUE entries. Normalizes to a mapping in which missing values are empty strings.
    /// </summary>
    public static readonly Shape Labels = static (node, scope) => ReadPairs(node, scope, static at => new ComposeScalar(at, ""));

    /// <summary>A string mapping or a list of NAME=VALUE entries. Normalizes to a mapping in which missing values are null.</summary>
    public static readonly Shape Pairs = static (node, scope) =>
        ReadPairs(node, scope, static at => new ComposeScalar(at, "", isQuoted: false));

    /// <summary>Creates a shape that validates a scalar by parsing it.</summary>
    /// <param name="parse">The parser. Its error message should describe the expected format.</param>
    /// <returns>The shape.</returns>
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

    /// <summary>Creates a shape that accepts one of a fixed set of strings.</summary>
    /// <returns>The shape.</returns>
    public static Shape OneOf(params string[] words) =>
        Value(text =>
            words.Contains(text)
                ? text
                : throw new SwarmException(
                    SwarmErrorCode.InvalidArgument,
                    words.Length == 1 ? $"use {words[0]}" : $"use {string.Join(", ", words[..^1])} or {words[^1]}"
                )
        );

    /// <summary>Creates a shape for a file mode. As in Docker Compose, strings are octal and unquoted numbers follow YAML rules.</summary>
    /// <param name="max">The highest valid mode.</param>
    /// <returns>The shape.</returns>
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

    /// <summary>Creates a shape for a list.</summary>
    /// <param name="item">The shape of each item.</param>
    /// <returns>The shape.</returns>
    public static Shape List(Shape item) =>
        (node, scope) =>
            node is ComposeList list
                ? new ComposeList(list.At, [.. list.Items.Select(i => Apply(item, i, scope)).OfType<ComposeNode>()], list.Merge)
                : throw node.Expected("a list");

    /// <summary>Creates a shape for a mapping with user-defined keys, such as <c>services</c>. Null values become empty mappings.</summary>
    /// <param name="value">The shape of each value.</param>
    /// <returns>The shape.</returns>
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

    /// <summary>Creates a shape for a mapping with fixed keys. Keys with null values are dropped.</summary>
    /// <param name="keys">The allowed keys and their shapes.</param>
    /// <returns>The shape.</returns>
    /// <remarks>Extension keys (<c>x-</c>) are allowed anywhere and pass through unchanged.</remarks>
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
                else if (IsExtensionKey(entry.Key))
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

    /// <summary>Creates a shape for a key that has no effect in a cluster. The key is dropped with a warning.</summary>
    /// <param name="reason">Why the key has no effect, or what to use instead.</param>
    /// <returns>The shape.</returns>
    public static Shape Ignored(string reason) =>
        (node, scope) =>
        {
            scope.Warn(node.At, $"this key is ignored: {reason}");
            return null;
        };

    /// <summary>Determines whether a key is an extension key (<c>x-</c>), which can hold any value.</summary>
    public static bool IsExtensionKey(string key) => key.StartsWith("x-", StringComparison.Ordinal);

    public static ComposeMap RequireMap(ComposeNode node) => node as ComposeMap ?? throw node.Expected("a mapping");

    /// <summary>Throws unless the node is a non-null scalar.</summary>
    /// <returns>The scalar.</returns>
    public static ComposeScalar RequireScalar(ComposeNode node) =>
        node is ComposeScalar { IsNull: false } scalar ? scalar : throw node.Expected("a scalar");

    // In YAML, 3.0 and 1e9 are numbers like any other.
    private static Shape WithFloats(Shape shape) =>
        (node, scope) =>
            node is ComposeScalar { IsQuoted: false } number && number.Text.AsSpan().ContainsAny('.', 'e', 'E')
                ? shape(new ComposeScalar(node.At, ComposeText.Normalize(number.Text), isQuoted: false, node.Merge), scope)
                : shape(node, scope);

    private static ComposeNode? Apply(Shape shape, ComposeNode node, ComposeScope scope) =>
        node.Merge == MergeMode.Remove ? node : shape(node, scope);

    // Format values exactly as Docker does. Otherwise, deploying the same file with the other tool would restart the tasks.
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
            // Mapping keys are not interpolated, so a list with variables in its names must stay a list.
            return node;
        }

        var pairs = new OrderedDictionary<string, ComposeEntry>(StringComparer.Ordinal);
        foreach (ComposeScalar item in items)
        {
            string text = item.Text;
            (string name, string value) = SpecParser.ParsePair(text);
            pairs[name] = new(name, item.At, name.Length == text.Length ? createMissing(item.At) : new ComposeScalar(item.At, value));
        }

        return new ComposeMap(node.At, [.. pairs.Values], node.Merge);
    }
}

/// <summary>
/// Validates a value and normalizes it to long syntax. Compose allows short syntax for many values, such as <c>8080:80</c> for a port.
/// Normalizing first means that merging and spec conversion handle only one representation.
/// </summary>
/// <param name="node">The non-null value, after variable interpolation.</param>
/// <param name="scope">The parsing context.</param>
/// <returns>The normalized value, or null to drop the key.</returns>
/// <exception cref="Swarm.Core.SwarmException">The value is invalid. The message starts with its location.</exception>
internal delegate ComposeNode? Shape(ComposeNode node, ComposeScope scope);

/// <summary>Builds the error for unknown Compose keys, which are usually typos.</summary>
internal static class UnknownKeys
{
    private const int MaxDifference = 2;

    /// <summary>Creates the error.</summary>
    /// <param name="unknown">One or more unknown keys from the same mapping.</param>
    /// <param name="known">The keys allowed in that mapping.</param>
    /// <returns>The exception for the caller to throw.</returns>
    public static SwarmException Reject(IReadOnlyList<ComposeEntry> unknown, IEnumerable<string> known)
    {
        string key = unknown[0].Key;
        string? similar = SpecParser.FindSimilar(key, known, MaxDifference);
        string advice = similar is null ? "" : $": use {similar}";
        string others = string.Join(", ", unknown.Skip(1).Select(static e => $"{e.Key} on line {e.At.Line}"));
        return ComposeRules.UnknownKey.Rejection(unknown[0].At, advice + (others.Length > 0 ? $". Other unknown keys: {others}" : ""));
    }
}
