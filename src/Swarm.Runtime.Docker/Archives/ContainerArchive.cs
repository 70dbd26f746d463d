// SPDX-License-Identifier: Apache-2.0
using System.Formats.Tar;
using System.Globalization;
using System.Text;
using Docker.DotNet.Models;
using Swarm.Core;

namespace Swarm.Runtime.Docker.Archives;

/// <summary>Performs one file transfer through the engine's archive API, which needs no tools in the image. Not thread-safe.</summary>
internal sealed class ContainerArchive(DockerServices services, ContainerInspectResponse container, ArchiveTransfer transfer) : IDisposable
{
    public const UnixFileMode ExecutableMode = (UnixFileMode)0b111_101_101;

    private const UnixFileMode Permissions = (UnixFileMode)0b111_111_111;
    private const uint GoDirectory = 1u << 31;
    private const uint GoSymbolicLink = 1u << 27;
    private const int MaxPathLength = 4096;
    private const int MaxHardLinks = 10_000;
    private const int MaxDirectories = 100_000;

    // The engine silently omits entries beyond PATH_MAX. This leaves room for one name, and for the container's location on the host.
    private const int MaxDirectoryBytes = 3500;

    // The directories that are known to exist. True for those that this upload created.
    private readonly Dictionary<string, bool> _directories = new(StringComparer.Ordinal) { ["/"] = false };
    private ArchiveUpload? _upload;
    private (uint User, uint Group)? _owner;

    /// <summary>Gets whether the runtime has given the program its own view of the root file system.</summary>
    public bool IsRootHidden { get; init; }

    /// <summary>Gets whether the runtime may have mounted a tmpfs on /tmp.</summary>
    public bool IsTmpHidden { get; init; }

    public async Task WriteAsync(IAsyncEnumerable<TaskFile> files)
    {
        try
        {
            await foreach (TaskFile file in files.WithCancellation(transfer.Token))
            {
                await WriteFileAsync(file);
            }

            await FlushAsync();
        }
        catch (Exception e) when (transfer.Token.IsCancellationRequested)
        {
            throw transfer.Translate(e);
        }
    }

    public async IAsyncEnumerable<TaskFile> ReadAsync(string requested)
    {
        string path = Resolve(requested);
        _ = FindMount(path);

        // The engine reads as root, and follows links in all but the last component.
        foreach (string parent in GetParents(path))
        {
            uint mode = (await StatAsync(parent))?.Mode ?? 0;
            if ((mode & GoDirectory) == 0)
            {
                throw (mode & GoSymbolicLink) != 0 ? Invalid(path, $"'{parent}' is a symbolic link") : await ExplainMissingAsync(path);
            }
        }

        List<string> hardLinks = [];
        await using (ArchiveDownload archive = await OpenAsync(path))
        {
            while (await archive.NextAsync() is { } entry)
            {
                string name = entry.Name.Split('/', 2) is [_, string rest] ? rest.TrimEnd('/') : "";
                bool isTooDeep =
                    entry.EntryType == TarEntryType.Directory && Encoding.UTF8.GetByteCount($"{path}/{name}") > MaxDirectoryBytes;

                // Decoding replaces invalid UTF-8, so such a name no longer identifies its file.
                if (isTooDeep || name.Contains('\uFFFD', StringComparison.Ordinal))
                {
                    yield return new TaskFile(name) { Kind = TaskFileKind.Other, IsUnreadable = true };
                }
                else if (entry.EntryType != TarEntryType.HardLink)
                {
                    yield return ToFile(name, entry);
                }
                else
                {
                    hardLinks.Add(hardLinks.Count < MaxHardLinks ? name : throw Invalid(path, $"it has over {MaxHardLinks} hard links"));
                }
            }
        }

        // An archive holds a file's content only under its first name.
        foreach (string name in hardLinks)
        {
            await using ArchiveDownload single = await OpenAsync($"{path}/{name}");
            yield return ToFile(name, await single.NextAsync() ?? throw Missing(name));
        }
    }

    public void Dispose() => _upload?.Dispose();

    private static TaskFile ToFile(string name, TarEntry entry) =>
        new(name)
        {
            Kind = entry.EntryType switch
            {
                TarEntryType.RegularFile or TarEntryType.V7RegularFile => TaskFileKind.File,
                TarEntryType.Directory => TaskFileKind.Directory,
                _ => TaskFileKind.Other,
            },
            Length = entry.Length,
            Mode = entry.Mode & Permissions,
            ModifiedAt = entry.ModificationTime,
            Content = entry.DataStream ?? Stream.Null,
            LinkTarget = entry.EntryType == TarEntryType.SymbolicLink ? entry.LinkName : null,
        };

    // Outermost first, without the root.
    private static IEnumerable<string> GetParents(string path) =>
        Enumerable.Range(1, path.Length - 1).Where(i => path[i] == '/').Select(i => path[..i]);

    private static bool IsWithin(string path, string directory) =>
        (path + "/").StartsWith(directory.TrimEnd('/') + "/", StringComparison.Ordinal);

    private static SwarmException Invalid(string path, string why) => new(SwarmErrorCode.InvalidArgument, $"cannot copy '{path}': {why}");

    private static SwarmException Missing(string path) => new(SwarmErrorCode.NotFound, $"'{path}' does not exist in the container");

    private static uint? ParseId(string? text) =>
        uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out uint id) ? id : null;

    private async Task WriteFileAsync(TaskFile file)
    {
        string path = Resolve(file.Path);
        if (
            file is { Kind: TaskFileKind.Other, LinkTarget: null }
            || (file.Kind != TaskFileKind.Directory && _directories.ContainsKey(path))
        )
        {
            throw Invalid(path, "it is not a regular file");
        }

        _ = FindMount(path);
        _owner ??= await FindOwnerAsync();

        // The engine creates missing parents itself, but as root.
        if (_owner is not (0, 0) || file.Kind == TaskFileKind.Directory)
        {
            foreach (string parent in GetParents(path))
            {
                await AddDirectoryAsync(parent, new TaskFile(parent) { Kind = TaskFileKind.Directory, Mode = ExecutableMode });
            }
        }

        await (file.Kind == TaskFileKind.Directory ? AddDirectoryAsync(path, file) : AddAsync(path, file));
    }

    // An entry for an existing directory would change its owner and mode.
    private async Task AddDirectoryAsync(string path, TaskFile directory)
    {
        if (_directories.ContainsKey(path))
        {
            return;
        }

        bool isParentNew = _directories.GetValueOrDefault(path[..path.LastIndexOf('/')]);
        ContainerPathStatResponse? existing = isParentNew ? null : await StatAsync(path);
        if (existing is null)
        {
            const UnixFileMode ownerAccess = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
            await AddAsync(path, new TaskFile(path) { Kind = TaskFileKind.Directory, Mode = directory.Mode | ownerAccess });
        }
        else if ((existing.Mode & (GoDirectory | GoSymbolicLink)) == 0)
        {
            throw Invalid(path, "it exists and is not a directory");
        }

        if (_directories.Count < MaxDirectories)
        {
            _directories[path] = existing is null;
        }
    }

    private async Task AddAsync(string path, TaskFile file)
    {
        MountPoint? mount = FindMount(path);
        bool isRootReadOnly = container.HostConfig is { ReadonlyRootfs: true };
        if (mount is null ? isRootReadOnly : !mount.RW)
        {
            throw Invalid(path, "the file system is read-only. Use a path in a writable volume");
        }

        // With a read-only root, the engine only accepts requests for a volume.
        string root = isRootReadOnly ? mount!.Destination.TrimEnd('/') : "/";
        if (_upload?.Root != root)
        {
            await FlushAsync();
        }

        _upload ??= await ArchiveUpload.OpenAsync(services, container.ID, root, transfer);
        await _upload.AddAsync(path, file, _owner.GetValueOrDefault());
    }

    private async Task FlushAsync()
    {
        if (_upload is not null)
        {
            await _upload.CompleteAsync();
            await _upload.DisposeAsync();
            _upload = null;
        }
    }

    private async Task<ContainerPathStatResponse?> StatAsync(string path)
    {
        // An open upload holds the container's lock.
        await FlushAsync();
        return await ArchiveDownload.StatAsync(services.Access, container.ID, path, transfer);
    }

    private async Task<ArchiveDownload> OpenAsync(string path) =>
        await ArchiveDownload.OpenAsync(services.Access, container.ID, path, transfer) ?? throw await ExplainMissingAsync(path);

    // The engine gives the same answer for a missing path and a missing container.
    private async Task<SwarmException> ExplainMissingAsync(string path) =>
        await ArchiveDownload.StatAsync(services.Access, container.ID, "/", transfer) is null
            ? new SwarmException(SwarmErrorCode.NotFound, $"'{path}' is gone because the container was removed, for example by a prune")
            : Missing(path);

    private string Resolve(string path)
    {
        string full = path.StartsWith('/') ? path : $"{container.Config?.WorkingDir}/{path}";
        List<string> parts = [.. full.Split('/').Where(static part => part is not ("" or "."))];
        return parts.Contains("..") || full.Contains('\0', StringComparison.Ordinal) || full.Length > MaxPathLength
            ? throw Invalid(path, "the path is too long, or contains '..' or a null character")
            : "/" + string.Join('/', parts);
    }

    // Rejects the paths for which the engine would silently copy files other than those the program sees.
    private MountPoint? FindMount(string path)
    {
        MountPoint? mount = container.Mounts?.Where(m => IsWithin(path, m.Destination)).MaxBy(static m => m.Destination.Length);
        bool isVirtual = path.Split('/')[1] is "dev" or "proc" or "sys" || (IsTmpHidden && IsWithin(path, "/tmp"));
        if (mount is null ? isVirtual : mount.Type == "tmpfs")
        {
            throw Invalid(path, "Docker cannot access a tmpfs or another in-memory file system. Use a different path or a volume");
        }

        return mount is null && IsRootHidden
            ? throw Invalid(path, "gVisor hides it. Use a volume, or add --overlay2=none and --file-access=shared to its runtimeArgs")
            : mount;
    }

    // The engine's own copyUIDGID option does not apply to parents, and older engines fail on numeric IDs.
    private async Task<(uint User, uint Group)> FindOwnerAsync()
    {
        string text = container.Config?.User ?? "";
        if (text is "" or "root" or "0")
        {
            return (0, 0);
        }

        string[] parts = text.Split(':', 2);
        uint? user = parts[0].Length == 0 ? 0u : ParseId(parts[0]);
        uint? group = null;
        if (parts is [_, var name] && name.Length > 0)
        {
            group = ParseId(name) ?? ParseId((await FindAccountAsync("/etc/group", name))?[2]);
        }

        string[]? account = user is null || group is null ? await FindAccountAsync("/etc/passwd", parts[0]) : null;
        user ??= ParseId(account?[2]);
        return user is { } id
            ? (id, group ?? ParseId(account?[3]) ?? 0)
            : throw new SwarmException(SwarmErrorCode.InvalidArgument, $"the container has no user '{parts[0]}'. Use numeric IDs");
    }

    private async Task<string[]?> FindAccountAsync(string database, string nameOrId) =>
        Encoding
            .UTF8.GetString(await ArchiveDownload.ReadFileAsync(services.Access, container.ID, database, transfer) ?? [])
            .Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(static line => line.Split(':', 5))
            .FirstOrDefault(fields => fields.Length >= 4 && (fields[0] == nameOrId || fields[2] == nameOrId));
}
