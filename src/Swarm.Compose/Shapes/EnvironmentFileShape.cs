// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Compose;

/// <summary>
/// The schema for <c>env_file</c>: a path, a list of paths, or mappings with <c>path</c> and <c>required</c>. Normalizes to a list of
/// mappings.
/// </summary>
internal static class EnvironmentFileShape
{
    private static readonly Shape _file = Shapes.Keys(
        new()
        {
            ["path"] = Shapes.Text,
            ["required"] = Shapes.Flag,

            // "raw" is the only format in the Compose specification, and these files are always read that way.
            ["format"] = static (node, scope) =>
            {
                Shapes.OneOf("raw")(node, scope);
                return null;
            },
        }
    );

    /// <summary>Normalizes the value to a list of mappings.</summary>
    /// <param name="node">The <c>env_file</c> value.</param>
    /// <param name="scope">The parsing context.</param>
    public static ComposeList List(ComposeNode node, ComposeScope scope)
    {
        IReadOnlyList<ComposeNode> items = node is ComposeList list ? list.Items : [node];
        return new ComposeList(
            node.At,
            [.. items.Select(i => i is ComposeScalar ? new ComposeMap(i.At, []).With("path", i) : (ComposeMap)_file(i, scope)!)],
            node.Merge
        );
    }

    /// <summary>Makes the paths absolute, because another Compose file can inherit them.</summary>
    /// <param name="files">The normalized <c>env_file</c> list.</param>
    /// <param name="scope">The parsing context.</param>
    /// <returns>The list, with path-only entries collapsed to strings.</returns>
    public static ComposeList WithFullPaths(ComposeList files, ComposeScope scope) =>
        new(files.At, [.. files.Items.Cast<ComposeMap>().Select(f => WithFullPath(f, scope))], files.Merge);

    /// <summary>Reads the env files, skipping entries that contain unexpanded variables.</summary>
    /// <param name="files">The normalized <c>env_file</c> list.</param>
    /// <param name="scope">The parsing context.</param>
    /// <returns>The variables. Later files take precedence.</returns>
    public static ComposeMap Read(ComposeList files, ComposeScope scope)
    {
        var variables = new OrderedDictionary<string, ComposeEntry>(StringComparer.Ordinal);
        foreach (ComposeMap file in files.Items.Cast<ComposeMap>())
        {
            if (scope.KeepsAny(file) || ReadText(file, scope) is not { } text)
            {
                continue;
            }

            string path = file.Text("path");
            SwarmException Reject(int line) =>
                ComposeRules.Value.Rejection(new ComposePosition(path, line, ""), EnvironmentFile.NameAdvice);
            foreach ((int line, string name, string value) in EnvironmentFile.Parse(text, scope.FindVariable, Reject))
            {
                var at = new ComposePosition(path, line, "");
                scope.Count(at, ComposeNode.Overhead);
                string? unusual = value switch
                {
                    ['"' or '\'', ..] => "quotes are",
                    _ when value.Contains(" #", StringComparison.Ordinal) => "comment is",
                    [.., ' ' or '\t'] => "trailing spaces are",
                    _ => null,
                };
                if (unusual is not null)
                {
                    scope.Warn(at, $"the {unusual} part of the value of {name}, as with docker stack deploy");
                }

                variables[name] = new ComposeEntry(name, at, new ComposeScalar(at, scope.Escape(value)));
            }
        }

        return new ComposeMap(files.At, [.. variables.Values], files.Merge);
    }

    private static ComposeNode WithFullPath(ComposeMap file, ComposeScope scope)
    {
        var path = new ComposeScalar(file.At, scope.GetPath(file.Text("path")));
        return file.Entries.Count == 1 ? path : file.With("path", path);
    }

    private static string? ReadText(ComposeMap file, ComposeScope scope)
    {
        string path = scope.GetPath(file.Text("path"));
        try
        {
            return file.Parse("required", ComposeText.ParseFlag, true) ? scope.ReadText(path) : scope.TryReadText(path);
        }
        catch (SwarmException e) when (e.Reason == ComposeRules.Unreadable.Id)
        {
            throw file.Reject(e.Message);
        }
    }
}
