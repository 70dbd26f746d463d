// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Compose;

/// <summary>Loads Compose files and Docker 1.12 bundles (<c>.dab</c>) into a <see cref="Stack"/> of object specs. Thread-safe.</summary>
/// <remarks>
/// <para>A <c>$</c> that no name or brace follows is literal. An <c>environment</c> inherited through <c>extends</c> overrides
/// <c>env_file</c>. A <c>command</c> or <c>entrypoint</c> without a value removes the one from an earlier file.</para>
/// <para>With its aliases expanded, a file can have 200,000 values in 50 levels, and variables can be nested 20 deep. With aliases,
/// variables and <c>extends</c> expanded, a stack is limited to 32 MiB. Each value counts as its text plus 32 bytes, and each port as
/// 2 KiB.</para>
/// </remarks>
/// <example><c>Stack shop = ComposeFile.Load("shop", "compose.yml");</c></example>
public static class ComposeFile
{
    private const string DefaultName = "compose.yml";

    /// <summary>Loads Compose files, interpolating variables from the process environment.</summary>
    /// <param name="stack">The stack name, used as a prefix for its object names.</param>
    /// <param name="paths">The files to merge. Later files take precedence.</param>
    /// <exception cref="SwarmException">
    /// A file is unreadable or invalid. The message starts with the file name and line number, and <see cref="SwarmException.Reason"/>
    /// identifies a rule in <see cref="ComposeRules"/>.
    /// </exception>
    public static Stack Load(string stack, params string[] paths) => Load(stack, paths, new ComposeOptions());

    /// <summary>Loads Compose files with the specified options.</summary>
    /// <param name="stack">The stack name, used as a prefix for its object names.</param>
    /// <param name="paths">The files to merge. Later files take precedence.</param>
    /// <exception cref="SwarmException">A file is unreadable or invalid. The message starts with the file name and line number.</exception>
    public static Stack Load(string stack, IEnumerable<string> paths, ComposeOptions options)
    {
        string[] files = Check(paths, options);
        var loader = new ComposeLoader(options, files[0], stack);
        return StackConverter.Convert(stack, loader.Load(files), loader.Scope);
    }

    /// <summary>Parses a Compose file from a string.</summary>
    /// <param name="stack">The stack name, used as a prefix for its object names.</param>
    /// <param name="text">The file contents.</param>
    /// <param name="options">The options, or null for the defaults, which resolve relative paths against the current directory.</param>
    /// <exception cref="SwarmException">The content is invalid. The message starts with <c>compose.yml</c> and the line number.</exception>
    public static Stack Parse(string stack, string text, ComposeOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(text);
        var loader = new ComposeLoader(options ?? new ComposeOptions(), DefaultName, stack);
        return StackConverter.Convert(stack, loader.Load(DefaultName, text), loader.Scope);
    }

    /// <summary>Merges files into a single Compose document, with all values in long syntax.</summary>
    /// <param name="paths">The files to merge.</param>
    /// <param name="options">The options, or null for the defaults.</param>
    /// <returns>
    /// The merged YAML, without keys that have no effect in a cluster. Dollar signs are escaped as <c>$$</c> so that it can be loaded
    /// again.
    /// </returns>
    /// <exception cref="SwarmException">A file is unreadable or invalid. The message starts with the file name and line number.</exception>
    public static string Format(IEnumerable<string> paths, ComposeOptions? options = null)
    {
        options ??= new ComposeOptions();
        string[] files = Check(paths, options);
        ComposeMap file = new ComposeLoader(options, files[0]).Load(files);
        return YamlWriter.Write(options.KeepVariables ? file : EscapeDollars(file));
    }

    /// <summary>Escapes a literal value to protect it from variable interpolation.</summary>
    /// <param name="node">The value.</param>
    /// <returns>The value with every dollar sign replaced by <c>$$</c>.</returns>
    internal static ComposeNode EscapeDollars(ComposeNode node) =>
        node switch
        {
            ComposeMap map => map.With([.. map.Entries.Select(static e => e with { Value = EscapeDollars(e.Value) })]),
            ComposeList list => new ComposeList(list.At, [.. list.Items.Select(EscapeDollars)], list.Merge),
            ComposeScalar scalar when scalar.Text.Contains('$', StringComparison.Ordinal) => new ComposeScalar(
                scalar.At,
                scalar.Text.Replace("$", "$$", StringComparison.Ordinal),
                scalar.IsQuoted,
                scalar.Merge
            ),
            _ => node,
        };

    private static string[] Check(IEnumerable<string> paths, ComposeOptions options)
    {
        ArgumentNullException.ThrowIfNull(paths);
        ArgumentNullException.ThrowIfNull(options);
        string[] files = [.. paths];
        return files.Length > 0 ? files : throw new ArgumentException("At least one file is required.", nameof(paths));
    }
}
