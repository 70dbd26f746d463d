// SPDX-License-Identifier: Apache-2.0
using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace Swarm.Compose;

/// <summary>Writes values as a YAML document.</summary>
internal static class YamlWriter
{
    /// <summary>Writes a document.</summary>
    /// <returns>The YAML, with <c>\n</c> line endings.</returns>
    public static string Write(ComposeNode root)
    {
        using var text = new StringWriter { NewLine = "\n" };
        var emitter = new Emitter(text, EmitterSettings.Default.WithIndentedSequences().WithNewLine("\n"));
        emitter.Emit(new StreamStart());
        emitter.Emit(new DocumentStart(null, null, isImplicit: true));
        Write(emitter, root);
        emitter.Emit(new DocumentEnd(isImplicit: true));
        emitter.Emit(new StreamEnd());
        return text.ToString();
    }

    private static void Write(Emitter emitter, ComposeNode node)
    {
        switch (node)
        {
            case ComposeMap map:
                // Block style cannot represent an empty mapping.
                MappingStyle style = map.Entries.Count == 0 ? MappingStyle.Flow : MappingStyle.Block;
                emitter.Emit(new MappingStart(AnchorName.Empty, TagName.Empty, isImplicit: true, style));
                foreach (ComposeEntry entry in map.Entries)
                {
                    Write(emitter, new ComposeScalar(entry.At, entry.Key));
                    Write(emitter, entry.Value);
                }

                emitter.Emit(new MappingEnd());
                break;
            case ComposeList list:
                SequenceStyle form = list.Items.Count == 0 ? SequenceStyle.Flow : SequenceStyle.Block;
                emitter.Emit(new SequenceStart(AnchorName.Empty, TagName.Empty, isImplicit: true, form));
                foreach (ComposeNode item in list.Items)
                {
                    Write(emitter, item);
                }

                emitter.Emit(new SequenceEnd());
                break;
            case ComposeScalar scalar:
                emitter.Emit(
                    new Scalar(
                        AnchorName.Empty,
                        TagName.Empty,
                        scalar.IsNull ? "null" : scalar.Text,
                        GetStyle(scalar),
                        isPlainImplicit: true,
                        isQuotedImplicit: true
                    )
                );
                break;
        }
    }

    // Quote strings that would otherwise be read as numbers, booleans or null. The emitter already quotes special characters.
    private static ScalarStyle GetStyle(ComposeScalar scalar)
    {
        string text = scalar.Text;
        bool isOther =
            text is "" or "~"
            || char.IsAsciiDigit(text.TrimStart('+', '-', '.').FirstOrDefault())
            || text.ToLowerInvariant()
                is "null"
                    or "true"
                    or "false"
                    or "yes"
                    or "no"
                    or "on"
                    or "off"
                    or "y"
                    or "n"
                    or ".nan"
                    or ".inf"
                    or "+.inf"
                    or "-.inf";
        if (scalar.IsQuoted && (isOther || NeedsEscapes(text)))
        {
            return ScalarStyle.DoubleQuoted;
        }

        if (text.Contains('\n', StringComparison.Ordinal))
        {
            return ScalarStyle.Literal;
        }

        return ScalarStyle.Plain;
    }

    // Only double quotes preserve control characters, Unicode line separators, and leading or trailing tabs.
    private static bool NeedsEscapes(string text) =>
        text.Any(static c => (char.IsControl(c) && c is not ('\n' or '\t')) || c is '\u2028' or '\u2029')
        || (text.Length > 0 && (text[0] == '\t' || text[^1] == '\t'));
}
