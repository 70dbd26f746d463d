// SPDX-License-Identifier: Apache-2.0
using System.Collections;
using Swarm.Core;
using Swarm.Unix;

namespace Swarm.Compose;

/// <summary>
/// The context for parsing a Compose file: its base directory, variables and warnings. A stack's files share the variables and warnings.
/// Not thread-safe.
/// </summary>
internal sealed class ComposeScope
{
    private const string DefaultVariableFile = ".env";
    private const string NameVariable = "COMPOSE_PROJECT_NAME";

    // Aliases, variables, env files and extends all repeat text, so a small project can expand to gigabytes.
    private const int MaxLength = 32 << 20;

    private readonly ComposeOptions _options;
    private readonly Dictionary<string, string> _variables;
    private readonly Totals _totals;

    /// <summary>Creates the root scope.</summary>
    /// <param name="options">The caller's options.</param>
    /// <param name="directory">The base directory for relative paths.</param>
    /// <param name="stackName">The stack name, or null if unknown.</param>
    /// <exception cref="SwarmException">An env file cannot be read.</exception>
    public ComposeScope(ComposeOptions options, string directory, string? stackName)
    {
        _options = options;
        Directory = directory;
        StackName = stackName;
        _totals = new Totals();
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
        _totals = parent._totals;
        Directory = directory;
        StackName = parent.StackName;
    }

    /// <summary>Gets the base directory for relative paths.</summary>
    public string Directory { get; }

    /// <summary>Gets the stack name, or null if unknown.</summary>
    public string? StackName { get; }

    /// <summary>Gets the distinct warnings from all files.</summary>
    public IReadOnlyList<StackWarning> Warnings => _totals.Warnings;

    /// <summary>Creates a scope for a file in another directory.</summary>
    /// <returns>A scope that shares this scope's variables and warnings.</returns>
    public ComposeScope In(string directory) => new(this, directory, _variables);

    /// <summary>Creates a scope for included files, which can define additional variables.</summary>
    /// <param name="variableFiles">
    /// The env files, or null to use the directory's <c>.env</c> if it exists. Later files override earlier ones, and this scope's
    /// variables override them all.
    /// </param>
    /// <returns>A scope that shares this scope's warnings.</returns>
    /// <exception cref="SwarmException">An env file cannot be read.</exception>
    public ComposeScope In(string directory, IEnumerable<string>? variableFiles)
    {
        var scope = new ComposeScope(this, directory, _variables);
        return new ComposeScope(this, directory, scope.ReadVariables(variableFiles, _variables));
    }

    /// <summary>Determines whether a file would load identically in this scope and another.</summary>
    /// <returns>True if the directory and all variables are the same.</returns>
    public bool HasSameContent(ComposeScope other) =>
        Directory == other.Directory
        && (
            ReferenceEquals(_variables, other._variables)
            || (_variables.Count == other._variables.Count && _variables.All(v => other.FindVariable(v.Key) == v.Value))
        );

    /// <summary>Gets a variable.</summary>
    /// <returns>The value, or null if the variable is not set.</returns>
    public string? FindVariable(string name) => _variables.GetValueOrDefault(name);

    /// <summary>Interpolates variables in a node and its descendants.</summary>
    /// <returns>The interpolated node.</returns>
    /// <exception cref="SwarmException">An expression is malformed, or a required variable is missing.</exception>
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

                // An interpolated value stays a string, even if it looks like a number.
                bool isText = plain.IsNull || (plain.Text != scalar.Text && ComposeText.Normalize(plain.Text) != plain.Text);
                return isText ? new ComposeScalar(scalar.At, plain.Text, isQuoted: true, scalar.Merge) : plain;
            default:
                return node;
        }
    }

    /// <summary>
    /// Determines whether a scalar contains variables left unexpanded by <c>KeepVariables</c>, which makes its final format unknown.
    /// </summary>
    /// <returns>True if the value must not be validated or normalized.</returns>
    public bool Keeps(ComposeNode node) => node is ComposeScalar scalar && Keeps(scalar.Text);

    /// <summary>Determines whether a string contains variables left unexpanded by <c>KeepVariables</c>.</summary>
    /// <returns>True if the string must not be validated or normalized.</returns>
    public bool Keeps(string text) => _options.KeepVariables && text.Contains('$', StringComparison.Ordinal);

    /// <summary>Determines whether a node or any of its descendants contains unexpanded variables.</summary>
    /// <returns>True if any scalar contains an unexpanded variable.</returns>
    public bool KeepsAny(ComposeNode node) =>
        node switch
        {
            ComposeMap map => map.Entries.Any(e => KeepsAny(e.Value)),
            ComposeList list => list.Items.Any(KeepsAny),
            _ => Keeps(node),
        };

    /// <summary>Escapes a string from outside the Compose file, such as a variable's value.</summary>
    /// <param name="text">The literal string.</param>
    /// <returns>The string, with each dollar sign escaped as <c>$$</c> if <c>KeepVariables</c> is set.</returns>
    public string Escape(string text) => _options.KeepVariables ? text.Replace("$", "$$", StringComparison.Ordinal) : text;

    /// <summary>Adds a warning.</summary>
    /// <param name="at">The source location.</param>
    /// <param name="message">The warning message.</param>
    public void Warn(ComposePosition at, string message)
    {
        var warning = new StackWarning(at.File, at.Line, at.Path.Length == 0 ? message : $"{at.Path}: {message}");
        if (_totals.Distinct.Add(warning))
        {
            _totals.Warnings.Add(warning);
            _options.OnWarning?.Invoke(warning);
        }
    }

    /// <summary>Adds to the expanded size of the stack's files.</summary>
    /// <exception cref="SwarmException">The size exceeds the limit.</exception>
    public void Count(ComposePosition at, long length)
    {
        _totals.Length += length;
        if (_totals.Length > MaxLength)
        {
            throw ComposeRules.Size.Rejection(at, $"{MaxLength >> 20} MiB for a stack, with aliases, variables and extends expanded");
        }
    }

    /// <summary>Determines whether a path is absolute on either Linux or Windows.</summary>
    /// <returns>True if the path is absolute. The result does not depend on the current operating system.</returns>
    public static bool IsAbsolute(string path) => path.StartsWith('/') || IsWindowsPath(path);

    /// <summary>Resolves a local path to an absolute path.</summary>
    /// <param name="path">A path relative to the base directory. <c>~</c> expands to the home directory.</param>
    /// <returns>The absolute path. Paths with unexpanded variables, and Windows paths on other systems, are returned unchanged.</returns>
    public string GetPath(string path)
    {
        if (Keeps(path) || (IsWindowsPath(path) && !OperatingSystem.IsWindows()))
        {
            return path;
        }

        return Path.TrimEndingDirectorySeparator(Path.GetFullPath(Path.Combine(Directory, ExpandHome(path))));
    }

    /// <summary>Resolves a path for use on a node, whose operating system and symbolic links may differ from this machine's.</summary>
    /// <param name="path">The path. As in Docker, relative paths are resolved against the Compose file's directory.</param>
    /// <returns>The absolute path. A path that is already absolute is returned unchanged.</returns>
    public string GetNodePath(string path)
    {
        string expanded = Keeps(path) ? path : ExpandHome(path);
        return IsAbsolute(expanded) ? expanded : GetPath(expanded);
    }

    /// <summary>Reads a file.</summary>
    /// <exception cref="SwarmException">The file cannot be read.</exception>
    public byte[] ReadData(string path) => TryRead(path, static data => data) ?? throw Missing(path);

    /// <summary>Reads a text file.</summary>
    /// <exception cref="SwarmException">The file cannot be read.</exception>
    public string ReadText(string path) => TryReadText(path) ?? throw Missing(path);

    /// <summary>Reads a text file, or returns null if it does not exist.</summary>
    /// <exception cref="SwarmException">The file cannot be read.</exception>
    public string? TryReadText(string path) => TryRead(path, static data => UserFiles.Decode(data, "it"));

    private static SwarmException Missing(string path) => ComposeRules.Unreadable.Rejection(path, "it does not exist");

    // Matches drive-letter paths, UNC paths and named pipes.
    private static bool IsWindowsPath(string path) =>
        path.StartsWith(@"\\", StringComparison.Ordinal)
        || (path.Length > 2 && char.IsAsciiLetter(path[0]) && path[1] == ':' && path[2] is '\\' or '/');

    // Falls back to the user profile directory, because Windows does not set HOME.
    private string ExpandHome(string path)
    {
        if (path is not (['~'] or ['~', '/' or '\\', ..]))
        {
            return path;
        }

        return (FindVariable("HOME") ?? Environment.GetFolderPath(Environment.SpecialFolder.UserProfile)) + path[1..];
    }

    // As in Docker Compose, the caller's variables take precedence, even when interpolating the env files themselves.
    private Dictionary<string, string> ReadVariables(IEnumerable<string>? files, Dictionary<string, string> own)
    {
        var variables = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (string file in files ?? [Path.Combine(Directory, DefaultVariableFile)])
        {
            // A folder named .env is usually a Python environment.
            if (files is null && System.IO.Directory.Exists(file))
            {
                continue;
            }

            string contents = files is null ? TryReadText(file) ?? "" : ReadText(file);
            foreach ((string name, string value) in VariableFile.ReadVariables(file, contents, Expand))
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

    private string ExpandText(ComposePosition at, string text, Func<string, string?> find)
    {
        var interpolation = new VariableInterpolation(at, Find, name =>
            Warn(at, $"the variable {name} is not set, so an empty string is used")
        );
        return interpolation.Expand(text);

        string? Find(string name)
        {
            string? value = find(name);
            Count(at, value?.Length ?? 0);
            return value;
        }
    }

    private T? TryRead<T>(string path, Func<byte[], T> convert)
        where T : class
    {
        try
        {
            byte[] data = _options.ReadFile(path);
            Count(new ComposePosition(path, 0, ""), data.Length);
            return convert(data);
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

    private static IEnumerable<KeyValuePair<string, string>> GetEnvironment() =>
        Environment
            .GetEnvironmentVariables()
            .Cast<DictionaryEntry>()
            .Select(static e => KeyValuePair.Create((string)e.Key, (string?)e.Value ?? ""));

    private sealed class Totals
    {
        public List<StackWarning> Warnings { get; } = [];

        public HashSet<StackWarning> Distinct { get; } = [];

        public long Length { get; set; }
    }
}
