// SPDX-License-Identifier: Apache-2.0
using System.Collections;
using System.Text;

namespace Swarm.Compose;

/// <summary>
/// The surroundings of a file that is read: its directory, the variables and the warnings. All files of one stack share the variables and the
/// warnings. Not thread-safe.
/// </summary>
internal sealed class ComposeScope
{
    private const string DefaultVariableFile = ".env";
    private const string NameVariable = "COMPOSE_PROJECT_NAME";

    private readonly ComposeOptions _options;
    private readonly Dictionary<string, string> _variables;
    private readonly List<StackWarning> _warnings;

    /// <summary>Creates the surroundings of the first file.</summary>
    /// <param name="options">The options of the user.</param>
    /// <param name="directory">The directory for relative paths.</param>
    /// <param name="stackName">The name of the stack. Null if it is unknown.</param>
    /// <exception cref="Swarm.Core.SwarmException">A file with variables cannot be read.</exception>
    public ComposeScope(ComposeOptions options, string directory, string? stackName)
    {
        _options = options;
        Directory = directory;
        StackName = stackName;
        _warnings = [];
        _variables = ReadVariables(
            options.VariableFiles,
            (options.Variables ?? GetEnvironment()).ToDictionary(static v => v.Key, static v => v.Value, StringComparer.Ordinal)
        );
        if (stackName is not null)
        {
            _variables[NameVariable] = stackName;
        }
    }

    private ComposeScope(ComposeScope parent, string directory, Dictionary<string, string> variables)
    {
        _options = parent._options;
        _variables = variables;
        _warnings = parent._warnings;
        Directory = directory;
        StackName = parent.StackName;
    }

    /// <summary>Gets the directory for relative paths.</summary>
    public string Directory { get; }

    /// <summary>Gets the name of the stack. Null if it is unknown.</summary>
    public string? StackName { get; }

    /// <summary>Gets the warnings of all files, without repetitions.</summary>
    public IReadOnlyList<StackWarning> Warnings => _warnings;

    /// <summary>Creates the surroundings of a file in another directory.</summary>
    /// <returns>The surroundings, with the same variables and warnings.</returns>
    public ComposeScope In(string directory) => new(this, directory, _variables);

    /// <summary>Creates the surroundings of included files that have variables of their own.</summary>
    /// <param name="variableFiles">
    /// The files with the variables. The variables of this file have priority, then the last file. Null means the file <c>.env</c> in the
    /// directory, if it exists.
    /// </param>
    /// <returns>The surroundings, with the same warnings.</returns>
    /// <exception cref="Swarm.Core.SwarmException">A file with variables cannot be read.</exception>
    public ComposeScope In(string directory, IEnumerable<string>? variableFiles)
    {
        var scope = new ComposeScope(this, directory, _variables);
        return new ComposeScope(this, directory, scope.ReadVariables(variableFiles, _variables));
    }

    /// <summary>Gets whether a file has the same content here and in other surroundings.</summary>
    /// <returns>True if the directory and all variables are the same.</returns>
    public bool HasSameContent(ComposeScope other) =>
        Directory == other.Directory
        && (
            ReferenceEquals(_variables, other._variables)
            || (_variables.Count == other._variables.Count && _variables.All(v => other.FindVariable(v.Key) == v.Value))
        );

    /// <summary>Gets a variable.</summary>
    /// <returns>The value. Null if the variable is not set.</returns>
    public string? FindVariable(string name) => _variables.GetValueOrDefault(name);

    /// <summary>Replaces the variables in all texts of a value.</summary>
    /// <returns>The value without variables.</returns>
    /// <exception cref="Swarm.Core.SwarmException">A text is not valid, or a required variable is missing.</exception>
    public ComposeNode Expand(ComposeNode node)
    {
        switch (node)
        {
            case ComposeMap map:
                return map.With([.. map.Entries.Select(e => e with { Value = Expand(e.Value) })]);
            case ComposeList list:
                return new ComposeList(list.At, [.. list.Items.Select(Expand)], list.Merge);
            case ComposeScalar scalar when scalar.Text.Contains('$', StringComparison.Ordinal) && !_options.KeepVariables:
                var plain = new ComposeScalar(scalar.At, ExpandText(scalar.At, scalar.Text, FindVariable), scalar.IsQuoted, scalar.Merge);

                // The value of a variable is a text, also if it looks like a number.
                bool isText = plain.IsNull || (plain.Text != scalar.Text && ComposeText.Normalize(plain.Text) != plain.Text);
                return isText ? new ComposeScalar(scalar.At, plain.Text, isQuoted: true, scalar.Merge) : plain;
            default:
                return node;
        }
    }

    /// <summary>Gets whether a value contains variables that stay as they are. Then its format is unknown.</summary>
    /// <returns>True if the value must not be checked or changed.</returns>
    public bool Keeps(ComposeNode node) => node is ComposeScalar scalar && Keeps(scalar.Text);

    /// <summary>Gets whether a text contains variables that stay as they are.</summary>
    /// <returns>True if the text must not be checked or changed.</returns>
    public bool Keeps(string text) => _options.KeepVariables && text.Contains('$', StringComparison.Ordinal);

    /// <summary>Gets whether a value contains variables that stay as they are, also in a list or a mapping.</summary>
    /// <returns>True if at least one text has such a variable.</returns>
    public bool KeepsAny(ComposeNode node) =>
        node switch
        {
            ComposeMap map => map.Entries.Any(e => KeepsAny(e.Value)),
            ComposeList list => list.Items.Any(KeepsAny),
            _ => Keeps(node),
        };

    /// <summary>Prepares a text that does not come from a Compose file, for example the value of a variable.</summary>
    /// <param name="text">The text. It contains no variables.</param>
    /// <returns>The same text. If variables stay as they are, each dollar sign becomes <c>$$</c>.</returns>
    public string Escape(string text) => _options.KeepVariables ? text.Replace("$", "$$", StringComparison.Ordinal) : text;

    /// <summary>Adds a warning.</summary>
    /// <param name="at">The place.</param>
    /// <param name="message">What happens.</param>
    public void Warn(ComposePosition at, string message)
    {
        var warning = new StackWarning(at.File, at.Line, at.Path.Length == 0 ? message : $"{at.Path}: {message}");
        if (!_warnings.Contains(warning))
        {
            _warnings.Add(warning);
        }
    }

    /// <summary>Gets whether a path is absolute on Linux or on Windows.</summary>
    /// <returns>The same result on each operating system.</returns>
    public static bool IsAbsolute(string path) => path.StartsWith('/') || IsWindowsPath(path);

    /// <summary>Makes the path of a file on this machine absolute.</summary>
    /// <param name="path">A path relative to the directory of the file. <c>~</c> is the home directory.</param>
    /// <returns>The absolute path. A path with variables that stay as they are does not change, and a path of another system neither.</returns>
    public string GetPath(string path)
    {
        if (Keeps(path) || (IsWindowsPath(path) && !OperatingSystem.IsWindows()))
        {
            return path;
        }

        return Path.TrimEndingDirectorySeparator(Path.GetFullPath(Path.Combine(Directory, ExpandHome(path))));
    }

    /// <summary>Makes a path absolute that a node uses. The node can have another operating system and other links than this machine.</summary>
    /// <param name="path">The path. As in Docker, a relative path starts at the directory of the file.</param>
    /// <returns>The absolute path. A path that is already absolute does not change.</returns>
    public string GetNodePath(string path)
    {
        string expanded = Keeps(path) ? path : ExpandHome(path);
        return IsAbsolute(expanded) ? expanded : GetPath(expanded);
    }

    /// <summary>Reads a file.</summary>
    /// <exception cref="Swarm.Core.SwarmException">The file cannot be read.</exception>
    public byte[] ReadData(string path) => TryReadData(path) ?? throw ComposeRules.Unreadable.Rejection(path, "it does not exist");

    /// <summary>Reads a text file.</summary>
    /// <exception cref="Swarm.Core.SwarmException">The file cannot be read.</exception>
    public string ReadText(string path) => ToText(ReadData(path));

    // A path with a drive, or a named pipe.
    private static bool IsWindowsPath(string path) =>
        path.StartsWith(@"\\", StringComparison.Ordinal)
        || (path.Length > 2 && char.IsAsciiLetter(path[0]) && path[1] == ':' && path[2] is '\\' or '/');

    // Windows has no variable HOME.
    private string ExpandHome(string path)
    {
        if (path is not (['~'] or ['~', '/' or '\\', ..]))
        {
            return path;
        }

        return (FindVariable("HOME") ?? Environment.GetFolderPath(Environment.SpecialFolder.UserProfile)) + path[1..];
    }

    // As in Docker Compose, the variables of the user have priority, also if a file refers to one of them.
    private Dictionary<string, string> ReadVariables(IEnumerable<string>? files, Dictionary<string, string> own)
    {
        var variables = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (string file in files ?? [Path.Combine(Directory, DefaultVariableFile)])
        {
            byte[] data;
            if (files is not null)
            {
                data = ReadData(file);
            }
            else if (System.IO.Directory.Exists(file))
            {
                data = [];
            }
            else
            {
                data = TryReadData(file) ?? [];
            }

            foreach ((string name, string value) in VariableFile.ReadVariables(file, ToText(data), Expand))
            {
                variables[name] = value;
            }
        }

        foreach ((string name, string value) in own)
        {
            variables[name] = value;
        }

        return variables;

        string Expand(ComposePosition at, string text) =>
            ExpandText(at, text, name => own.GetValueOrDefault(name) ?? variables.GetValueOrDefault(name));
    }

    private string ExpandText(ComposePosition at, string text, Func<string, string?> find) =>
        new VariableInterpolation(at, find, name => Warn(at, $"the variable {name} is not set, so an empty text replaces it")).Expand(text);

    private byte[]? TryReadData(string path)
    {
        try
        {
            return _options.ReadFile(path);
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw ComposeRules.Unreadable.Rejection(path, e.Message);
        }
    }

    private static string ToText(byte[] data) => Encoding.UTF8.GetString(data).TrimStart('\uFEFF');

    private static IEnumerable<KeyValuePair<string, string>> GetEnvironment() =>
        Environment
            .GetEnvironmentVariables()
            .Cast<DictionaryEntry>()
            .Select(static e => KeyValuePair.Create((string)e.Key, (string?)e.Value ?? ""));
}
