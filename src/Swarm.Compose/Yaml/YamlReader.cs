// SPDX-License-Identifier: Apache-2.0
using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace Swarm.Compose;

/// <summary>
/// Parses a YAML or JSON document, recording each value's line number. Supports anchors and merge keys (<c>&lt;&lt;</c>).
/// </summary>
internal sealed class YamlReader
{
    // Aliases can expand a small file into billions of values.
    private const int MaxValues = 200_000;

    // Limits recursion to prevent a stack overflow.
    private const int MaxDepth = 50;

    private const string MergeKey = "<<";
    private const string TextTag = "tag:yaml.org,2002:str";

    private readonly string _file;
    private readonly Parser _parser;
    private readonly Dictionary<string, ComposeNode> _anchors = new(StringComparer.Ordinal);
    private int _values;

    private YamlReader(string file, string text)
    {
        _file = file;
        _parser = new Parser(new StringReader(text));
    }

    /// <summary>Reads a file.</summary>
    /// <param name="file">The file name, for error messages.</param>
    /// <param name="text">The file contents.</param>
    /// <returns>The root node of each document that is not empty.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The YAML is invalid. The message includes the line number.</exception>
    public static List<ComposeNode> Read(string file, string text)
    {
        var reader = new YamlReader(file, text);
        try
        {
            return reader.ReadDocuments();
        }
        catch (Exception e) when (e is YamlException or InvalidOperationException or ArgumentException or EndOfStreamException)
        {
            // Some errors carry no position, so fall back to the end of the last parser event.
            long line = e is YamlException { Start.Index: > 0 } error ? error.Start.Line : reader._parser.Current?.End.Line ?? 1;
            throw ComposeRules.Yaml.Rejection(new ComposePosition(file, (int)line, ""), e.Message.ReplaceLineEndings(" "));
        }
    }

    private List<ComposeNode> ReadDocuments()
    {
        _parser.Consume<StreamStart>();
        var roots = new List<ComposeNode>();
        while (_parser.TryConsume<DocumentStart>(out _))
        {
            if (ReadNode(new ComposePosition(_file, 1, ""), 0) is { IsNull: false } root)
            {
                roots.Add(root);
            }

            _parser.Consume<DocumentEnd>();
        }

        return roots;
    }

    private ComposeNode ReadNode(ComposePosition at, int depth)
    {
        _values++;
        RequireSize(at, depth);
        ParsingEvent next = _parser.TryConsume<AnchorAlias>(out AnchorAlias? found) ? found : _parser.Consume<NodeEvent>();
        at = at with { Line = (int)next.Start.Line };
        if (next is AnchorAlias alias)
        {
            return FindAnchor(alias, at, depth);
        }

        var start = (NodeEvent)next;
        MergeMode merge;
        if (start.Tag == "!reset")
        {
            merge = MergeMode.Remove;
        }
        else if (start.Tag == "!override")
        {
            merge = MergeMode.Replace;
        }
        else
        {
            merge = MergeMode.Combine;
        }

        ComposeNode node = start switch
        {
            Scalar scalar => new ComposeScalar(at, scalar.Value, scalar.Style != ScalarStyle.Plain || scalar.Tag == TextTag, merge),
            SequenceStart => new ComposeList(at, ReadItems(at, depth), merge),
            _ => new ComposeMap(at, ReadEntries(at, depth), merge),
        };
        if (!start.Anchor.IsEmpty)
        {
            _anchors[start.Anchor.Value] = node;
        }

        return node;
    }

    private List<ComposeNode> ReadItems(ComposePosition at, int depth)
    {
        var items = new List<ComposeNode>();
        while (!_parser.TryConsume<SequenceEnd>(out _))
        {
            items.Add(ReadNode(at, depth + 1));
        }

        return items;
    }

    private List<ComposeEntry> ReadEntries(ComposePosition at, int depth)
    {
        var entries = new List<ComposeEntry>();
        var keys = new HashSet<string>(StringComparer.Ordinal);
        var merged = new List<ComposeEntry>();
        while (!_parser.TryConsume<MappingEnd>(out _))
        {
            Scalar key = _parser.Consume<Scalar>();
            ComposePosition place = at.At(key.Value, (int)key.Start.Line);
            ComposeNode value = ReadNode(place, depth + 1);
            if (key.Value == MergeKey && key.Style == ScalarStyle.Plain)
            {
                merged.AddRange(GetMerged(value));
                continue;
            }

            ComposeRules.DuplicateKey.Require(keys.Add(key.Value), place);
            entries.Add(new ComposeEntry(key.Value, place, value));
        }

        // Explicit keys take precedence, followed by the merged mappings in order.
        entries.AddRange(merged.Where(e => keys.Add(e.Key)));
        return entries;
    }

    private static IEnumerable<ComposeEntry> GetMerged(ComposeNode value) =>
        value switch
        {
            ComposeMap map => map.Entries,
            ComposeList list => list.Items.SelectMany(static i => i is ComposeMap map ? map.Entries : throw i.Expected("a mapping")),
            _ => throw value.Expected("a mapping"),
        };

    private ComposeNode FindAnchor(AnchorAlias alias, ComposePosition at, int depth)
    {
        if (!_anchors.TryGetValue(alias.Value.Value, out ComposeNode? node))
        {
            throw ComposeRules.Yaml.Rejection(at, $"the anchor &{alias.Value.Value} is not defined before this line");
        }

        // Aliases can nest, so add the anchored node's depth to the parser's.
        _values += node.Size;
        RequireSize(at, depth + node.Depth);
        return node;
    }

    private void RequireSize(ComposePosition at, int depth)
    {
        if (_values > MaxValues || depth > MaxDepth)
        {
            throw ComposeRules.Size.Rejection(at with { Path = "" }, $"{MaxValues} values and {MaxDepth} levels of nesting");
        }
    }
}
