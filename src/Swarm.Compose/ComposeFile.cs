// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Compose;

/// <summary>
/// Reads Compose files, and bundles of Docker 1.12 (<c>.dab</c>). The result is a <see cref="Stack"/> with the specs of all objects.
/// Thread-safe.
/// </summary>
/// <example><c>Stack shop = ComposeFile.Load("shop", "compose.yml");</c></example>
public static class ComposeFile
{
    private const string DefaultName = "compose.yml";

    /// <summary>Reads files, with the variables of this process.</summary>
    /// <param name="stack">The name of the stack. The names of all its objects start with it.</param>
    /// <param name="paths">The paths of the files. They are merged, and later files have priority.</param>
    /// <exception cref="SwarmException">
    /// A file cannot be read, or is not valid. The message starts with the file and the line. <see cref="SwarmException.Reason"/> is the id of
    /// a rule in <see cref="ComposeRules"/>.
    /// </exception>
    public static Stack Load(string stack, params string[] paths) => Load(stack, paths, new ComposeOptions());

    /// <summary>Reads files.</summary>
    /// <param name="stack">The name of the stack. The names of all its objects start with it.</param>
    /// <param name="paths">The paths of the files. They are merged, and later files have priority.</param>
    /// <exception cref="SwarmException">A file cannot be read, or is not valid. The message starts with the file and the line.</exception>
    public static Stack Load(string stack, IEnumerable<string> paths, ComposeOptions options)
    {
        string[] files = Check(paths, options);
        var loader = new ComposeLoader(options, files[0], stack);
        return StackConverter.Convert(stack, loader.Load(files), loader.Scope);
    }

    /// <summary>Reads the text of a file.</summary>
    /// <param name="stack">The name of the stack. The names of all its objects start with it.</param>
    /// <param name="text">The text, as in a Compose file.</param>
    /// <param name="options">The options. Default: all default values. Relative paths start at the current directory.</param>
    /// <exception cref="SwarmException">The text is not valid. The message starts with <c>compose.yml</c> and the line.</exception>
    public static Stack Parse(string stack, string text, ComposeOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(text);
        var loader = new ComposeLoader(options ?? new ComposeOptions(), DefaultName, stack);
        return StackConverter.Convert(stack, loader.Load(DefaultName, text), loader.Scope);
    }

    /// <summary>Merges files, and writes the result as one Compose file. All values have their long forms.</summary>
    /// <param name="paths">The paths of the files.</param>
    /// <param name="options">The options. Default: all default values.</param>
    /// <returns>
    /// The text of the file. Keys that have no effect in a cluster are missing. A dollar sign is <c>$$</c>, so the text can be read again.
    /// </returns>
    /// <exception cref="SwarmException">A file cannot be read, or is not valid. The message starts with the file and the line.</exception>
    public static string Format(IEnumerable<string> paths, ComposeOptions? options = null)
    {
        options ??= new ComposeOptions();
        string[] files = Check(paths, options);
        ComposeMap file = new ComposeLoader(options, files[0]).Load(files);
        return YamlWriter.Write(options.KeepVariables ? file : EscapeDollars(file));
    }

    /// <summary>Prepares a value without variables for a reader that replaces variables.</summary>
    /// <param name="node">The value.</param>
    /// <returns>The value with <c>$$</c> for each dollar sign in its texts.</returns>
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
