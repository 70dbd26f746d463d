// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Compose;

/// <summary>
/// Loads Compose files, resolves <c>include</c> and <c>extends</c>, and merges the result into one normalized file. Not thread-safe.
/// </summary>
internal sealed class ComposeLoader
{
    private const string StandardInput = "-";
    private const string ProfilesVariable = "COMPOSE_PROFILES";
    private const string AllProfiles = "*";

    private static readonly string[] _sections = ["services", "networks", "volumes", "secrets", "configs"];

    private readonly ComposeOptions _options;
    private readonly ComposeScope _scope;
    private readonly List<(string Path, ComposeScope Scope, ComposeMap File)> _loaded = [];
    private readonly List<string> _loading = [];
    private bool _hasContent;

    /// <summary>Creates a loader.</summary>
    /// <param name="options">The caller's options.</param>
    /// <param name="first">The path of the first file. Its directory is the default base for relative paths in all top-level files.</param>
    /// <param name="stackName">The stack name, or null if unknown.</param>
    public ComposeLoader(ComposeOptions options, string first, string? stackName = null)
    {
        _options = options;
        string? directory = options.Directory;
        if (directory is null && first != StandardInput)
        {
            directory = Path.GetDirectoryName(Path.GetFullPath(first));
        }

        _scope = new ComposeScope(options, Path.GetFullPath(directory ?? "."), stackName);
    }

    /// <summary>Gets the parsing context, including the collected warnings.</summary>
    public ComposeScope Scope => _scope;

    /// <summary>Loads and merges files. Later files take precedence.</summary>
    /// <param name="paths">One or more file paths.</param>
    /// <returns>The merged file, with services filtered by the selected profiles.</returns>
    /// <exception cref="Swarm.Core.SwarmException">A file is invalid.</exception>
    public ComposeMap Load(IReadOnlyList<string> paths) =>
        Finish(Merge([.. paths.Select(p => LoadFile(p, p == StandardInput ? p : Path.GetFullPath(p), _scope))]), paths[0]);

    /// <summary>Loads a Compose file from a string.</summary>
    /// <param name="name">The file name to use in error messages.</param>
    /// <returns>The file, with services filtered by the selected profiles.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The content is invalid.</exception>
    public ComposeMap Load(string name, string text) => Finish(Read(name, text, _scope), name);

    private static ComposeMap Merge(IReadOnlyList<ComposeMap> files) =>
        files.Aggregate(static (all, next) => (ComposeMap)ComposeMerger.Merge(all, next));

    private ComposeMap Finish(ComposeMap file, string name)
    {
        ComposeRules.Value.Require(_hasContent, new ComposePosition(name == StandardInput ? "stdin" : name, 1, ""), "the file is empty");
        var merged = (ComposeMap)ComposeMerger.RemoveResets(file);
        if (merged.Map("services") is { } services)
        {
            ComposeEntry[] complete = [.. services.Entries.Select(e => e with { Value = MovedKeys.Complete((ComposeMap)e.Value, _scope) })];
            merged = merged.With("services", services.With(complete));
        }

        return SelectProfiles(merged);
    }

    private ComposeMap LoadFile(string name, string path, ComposeScope scope)
    {
        // The result depends on the variables and base directory, so reuse a loaded file only if both match.
        if (_loaded.Find(l => l.Path == path && l.Scope.HasSameContent(scope)).File is { } loaded)
        {
            return loaded;
        }

        var start = new ComposePosition(name, 1, "");
        ComposeRules.Cycle.Require(!_loading.Contains(path), start, string.Join(", ", _loading.Select(static p => Path.GetFileName(p))));
        _loading.Add(path);
        ComposeMap file = Read(name == StandardInput ? "stdin" : name, scope.ReadText(path), scope);
        _loading.Remove(path);
        _loaded.Add((path, scope, file));
        return file;
    }

    private ComposeMap Read(string name, string text, ComposeScope scope)
    {
        // As in Docker Compose, a file's documents are merged like separate files.
        List<ComposeNode> documents = YamlReader.Read(name, text);
        _hasContent |= documents.Count > 0;
        if (documents.Count > 0)
        {
            return Merge([.. documents.Select(root => Read(name, root, scope))]);
        }

        var start = new ComposePosition(name, 1, "");
        scope.Warn(start, "the file is empty");
        return new ComposeMap(start, []);
    }

    private ComposeMap Read(string name, ComposeNode root, ComposeScope scope)
    {
        scope.Count(root.At, Shapes.RequireMap(root).Length);

        // Bundles contain no variables.
        ComposeNode content = !BundleFile.IsBundle(name)
            ? scope.Expand(root)
            : BundleFile.ToCompose(_options.KeepVariables ? ComposeFile.EscapeDollars(root) : root, scope);
        ComposeMap file = FileShape.Read(content, scope);
        return Extend(Include(file, scope), scope);
    }

    private ComposeMap Include(ComposeMap file, ComposeScope scope)
    {
        // An include with unexpanded variables cannot be loaded, so keep it as is.
        List<ComposeNode> kept = [.. file.List("include").Where(scope.KeepsAny)];
        foreach (ComposeMap entry in file.List("include").OfType<ComposeMap>().Where(e => !scope.KeepsAny(e)))
        {
            ComposeMap included = LoadIncluded(entry, scope);
            kept.AddRange(included.List("include"));
            foreach (string section in _sections)
            {
                if (included.Map(section) is { Entries.Count: > 0 } added)
                {
                    ComposeMap existing = file.Map(section) ?? new ComposeMap(added.Entries[0].At, []);
                    file = file.With(section, existing.With([.. existing.Entries, .. added.Entries.Where(e => IsNew(e, existing))]));
                }
            }
        }

        return kept.Count == 0 ? file.Without("include") : file.With("include", new ComposeList(kept[0].At, kept));
    }

    private static bool IsNew(ComposeEntry added, ComposeMap existing)
    {
        if (existing.Find(added.Key) is not { } own)
        {
            return true;
        }

        // Two included files can include the same third file.
        if (own.At == added.Value.At && YamlWriter.Write(own) == YamlWriter.Write(added.Value))
        {
            return false;
        }

        throw own.Reject($"{added.At.File} is included by this file and defines the same key on line {added.At.Line}: rename one of them");
    }

    private ComposeMap LoadIncluded(ComposeMap entry, ComposeScope scope)
    {
        ComposeScalar[] files = [.. entry.List("path").OfType<ComposeScalar>()];
        if (files.Length == 0)
        {
            throw entry.Reject("the key path is missing");
        }

        // All files in this entry resolve relative paths against the same directory.
        string directory = entry.Text("project_directory") is { Length: > 0 } given ? given : GetDirectory(scope.GetPath(files[0].Text));
        ComposeScope own = scope.In(directory, entry.Find("env_file") is null ? null : entry.Texts("env_file").Select(scope.GetPath));
        return Merge([.. files.Select(f => LoadFile(f.Text, scope.GetPath(f.Text), own))]);
    }

    private ComposeMap LoadOther(ComposeScalar path, ComposeScope scope)
    {
        string absolute = scope.GetPath(path.Text);
        return LoadFile(path.Text, absolute, scope.In(GetDirectory(absolute)));
    }

    private static string GetDirectory(string file) => Path.GetDirectoryName(file) ?? file;

    private ComposeMap Extend(ComposeMap file, ComposeScope scope)
    {
        if (file.Map("services") is not { } services)
        {
            return file;
        }

        return file.With("services", services.With([.. services.Entries.Select(e => e with { Value = Extend(e, services, scope, []) })]));
    }

    private ComposeNode Extend(ComposeEntry entry, ComposeMap services, ComposeScope scope, IReadOnlyList<string> chain)
    {
        if (entry.Value is not ComposeMap service || service.Map("extends") is not { } extends || scope.KeepsAny(extends))
        {
            return entry.Value;
        }

        string name = extends.Text("service") is { Length: > 0 } given ? given : entry.Key;

        // extends.file may point to the current file.
        ComposeScalar? path = extends.Find("file") as ComposeScalar;
        bool isOther = path is not null && (_loading.Count == 0 || scope.GetPath(path.Text) != _loading[^1]);
        string[] names = [.. chain, entry.Key];
        ComposeRules.Cycle.Require(isOther || !names.Contains(name), extends.At, string.Join(", ", names));
        ComposeMap others = isOther ? LoadOther(path!, scope).Map("services") ?? ComposeMap.Empty : services;
        ComposeEntry found = others.FindEntry(name) ?? throw ComposeRules.Undefined.Rejection(extends.At, "service", name);

        // Services loaded from another file are already resolved. Profiles are not inherited from the base service.
        ComposeMap inherited = ((ComposeMap)(isOther ? found.Value : Extend(found, services, scope, names))).Without("profiles");
        scope.Count(extends.At, inherited.Length);
        return ComposeMerger.Merge(inherited, MovedKeys.PreferInherited(inherited, service.Without("extends")));
    }

    private ComposeMap SelectProfiles(ComposeMap file)
    {
        string[] selected =
        [
            .. _options.Profiles,
            .. (_scope.FindVariable(ProfilesVariable) ?? "").Split(',', StringSplitOptions.TrimEntries),
        ];
        if (_options.KeepVariables || selected.Contains(AllProfiles) || file.Map("services") is not { } services)
        {
            return file;
        }

        bool IsSelected(ComposeEntry candidate)
        {
            string[] profiles = [.. ((ComposeMap)candidate.Value).Texts("profiles")];
            return profiles.Length == 0 || profiles.Any(p => selected.Contains(p));
        }

        ComposeEntry[] used = [.. services.Entries.Where(IsSelected)];
        foreach (ComposeEntry dependency in used.SelectMany(static s => ((ComposeMap)s.Value).Map("depends_on")?.Entries ?? []))
        {
            bool isMissing = services.FindEntry(dependency.Key) is { Value: ComposeMap } needed && !IsSelected(needed);
            if (isMissing && ((ComposeMap)dependency.Value).Parse("required", ComposeText.ParseFlag, true))
            {
                throw dependency.Value.Reject(
                    $"{dependency.Key} belongs to a profile that is not selected: also select one of its profiles"
                );
            }
        }

        return file.With("services", services.With(used));
    }
}
