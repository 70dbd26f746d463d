// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Core;

/// <summary>A file being copied to or from a task. Not thread-safe.</summary>
/// <param name="path">The value of <see cref="Path"/>.</param>
public sealed class TaskFile(string path)
{
    /// <summary>
    /// Gets the path, with forward slashes. In an upload, it is absolute or relative to the task's working directory. In a download, it is
    /// relative to the requested path, and empty for that path itself.
    /// </summary>
    public string Path { get; } = path ?? throw new ArgumentNullException(nameof(path));

    /// <summary>Gets the type. Default: a regular file.</summary>
    public TaskFileKind Kind { get; init; }

    /// <summary>Gets the target of a symbolic link, whose kind is <see cref="TaskFileKind.Other"/>. Default: null.</summary>
    public string? LinkTarget { get; init; }

    /// <summary>Gets whether this <see cref="TaskFileKind.Other"/> stands for a file or directory whose content could not be read.</summary>
    public bool IsUnreadable { get; init; }

    /// <summary>Gets the number of bytes in <see cref="Content"/>. Default: 0.</summary>
    public long Length { get; init; }

    /// <summary>Gets the permissions. Setuid and setgid bits are never copied. Default: 0644.</summary>
    public UnixFileMode Mode { get; init; } = (UnixFileMode)0b110_100_100;

    /// <summary>Gets the modification time. Default: null, which stands for the time of the upload.</summary>
    public DateTimeOffset? ModifiedAt { get; init; }

    /// <summary>
    /// Gets the content. Read it asynchronously before moving to the next file, or skip it. Whoever produces the file disposes the stream.
    /// </summary>
    public Stream Content { get; init; } = Stream.Null;
}
