// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using System.Text;
using Swarm.Raft.Storage;

namespace Swarm.Raft.Internal;

/// <summary>Archives a discarded log under <c>old-logs</c>. Not thread-safe. Intended for use by other Swarm packages only.</summary>
/// <remarks>
/// An archive is complete once it contains <c>reason.txt</c>. If archiving is interrupted, the next instance resumes in the same directory.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class LogArchive
{
    /// <summary>The name of the directory that holds archived logs.</summary>
    public const string ParentName = "old-logs";

    private const string ReasonName = "reason.txt";
    private const string EarlierSuffix = ".earlier";
    private const int MaxCopies = 5;
    private const int ChunkBytes = 64 * 1024;

    private readonly IBlockFileSystem _files;
    private readonly string _logPath;
    private readonly bool _isComplete;

    /// <summary>
    /// Selects the first unused archive directory, or empties the last if all are taken. If the log has no files, an earlier attempt may
    /// have moved them, so that attempt's directory is selected and left unchanged.
    /// </summary>
    /// <param name="parent">The directory that contains <c>old-logs</c>.</param>
    /// <param name="subdirectory">The log's path relative to both the parent and the archive directory. Can be empty.</param>
    /// <exception cref="LogIOException">The disk failed.</exception>
    public LogArchive(IBlockFileSystem files, string parent, string subdirectory)
    {
        ArgumentNullException.ThrowIfNull(files);
        _files = files;
        int number = 0;
        do
        {
            number++;
            Path = GetPath(parent, number);
        } while (number < MaxCopies && files.Exists(ReasonPath));

        _logPath = System.IO.Path.Combine(Path, subdirectory);
        bool isUsed = files.Exists(ReasonPath);
        bool wasInterrupted = !isUsed && ListLog(_logPath).Length > 0;
        if (number > 1 && !wasInterrupted && ListLog(System.IO.Path.Combine(parent, subdirectory)).Length == 0)
        {
            Path = isUsed ? Path : GetPath(parent, number - 1);
            _isComplete = true;
            return;
        }

        if (isUsed)
        {
            DeleteFiles(_logPath);
            DeleteFiles(Path);
        }

        files.CreateDirectory(_logPath);
    }

    /// <summary>Gets the archive directory.</summary>
    public string Path { get; }

    private string ReasonPath => System.IO.Path.Combine(Path, ReasonName);

    /// <summary>Copies a related file into the archive, if it exists. A copy made by an earlier attempt is preserved.</summary>
    /// <exception cref="LogIOException">The disk failed.</exception>
    public void Copy(string file)
    {
        string copy = System.IO.Path.Combine(Path, System.IO.Path.GetFileName(file));
        if (_isComplete || !_files.Exists(file))
        {
            return;
        }

        if (_files.Exists(copy) && !_files.Exists(copy + EarlierSuffix))
        {
            _files.Rename(copy, copy + EarlierSuffix);
        }

        Copy(file, copy);
    }

    /// <summary>Copies a closed log into the archive and marks the archive complete.</summary>
    /// <exception cref="LogIOException">The disk failed.</exception>
    public void CopyLog(string directory, string reason)
    {
        Array.ForEach(ListLog(directory), name => Copy(System.IO.Path.Combine(directory, name), System.IO.Path.Combine(_logPath, name)));
        Complete(directory, reason);
    }

    /// <summary>
    /// Moves a closed log into the archive and marks the archive complete. The source directory is flagged as corrupt, so it cannot be
    /// mistaken for a new log.
    /// </summary>
    /// <exception cref="LogIOException">The disk failed.</exception>
    public void Move(string directory, string reason)
    {
        LogEnd.Discarded(GetNextChain(directory)).Replace(_files, directory);
        Array.ForEach(ListLog(directory), name =>
            _files.Rename(System.IO.Path.Combine(directory, name), System.IO.Path.Combine(_logPath, name))
        );
        Complete(directory, reason);
    }

    /// <summary>Resets a directory after <see cref="Move"/>, so that it is treated as new.</summary>
    /// <exception cref="LogIOException">The disk failed.</exception>
    public void Clear(string directory)
    {
        _files.Delete(System.IO.Path.Combine(directory, FileNames.End));
        _files.SyncDirectory(directory);
    }

    /// <summary>Calls <see cref="Move"/>, and writes an empty log with <see cref="HardState.Repair"/>.</summary>
    /// <exception cref="LogIOException">The disk failed, or the log is in use.</exception>
    public void Replace(RaftDiskOptions options, LogIdentity identity, string reason)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(identity);
        options.Validate();
        _files.CreateDirectory(options.Directory);
        using IDisposable directoryLock = _files.Lock(System.IO.Path.Combine(options.Directory, FileNames.Lock));
        Move(options.Directory, reason);
        new WriteAheadLog(_files, options, options.Cipher ?? NoCipher.Instance, identity, HardState.Repair).Dispose();
    }

    private static string GetPath(string parent, int number) =>
        System.IO.Path.Combine(parent, ParentName, number.ToString(CultureInfo.InvariantCulture));

    // Every repair writes the same first record, so vary the CRC chain to keep an earlier log's segments from passing as the new log's.
    private uint GetNextChain(string directory)
    {
        LogEnd? end = LogEnd.Read(_files, directory);
        if (end is { IsDiscarded: true } interrupted)
        {
            return interrupted.Chain;
        }

        uint chain = Crc32C.Append(end?.Chain ?? Crc32C.Start, Encoding.UTF8.GetBytes(Path));
        byte[] header = new byte[FileHeader.Size];
        foreach (string name in ListLog(directory))
        {
            try
            {
                using IBlockFile file = _files.Open(System.IO.Path.Combine(directory, name), writable: false);

                // Exclude the header's CRC field, which would make the result constant.
                chain = Crc32C.Append(chain, header.AsSpan(0, Math.Min(file.ReadAt(0, header), FileHeader.Size - sizeof(uint))));
            }
            catch (LogIOException)
            {
                // An unreadable file must not block the repair.
            }
        }

        return chain;
    }

    private string[] ListLog(string directory) =>
        [.. _files.List(directory).Where(static name => FileNames.IsSegment(name, out _) || FileNames.IsSnapshot(name, out _, out _))];

    private void DeleteFiles(string directory)
    {
        foreach (string name in _files.List(directory))
        {
            _files.Delete(System.IO.Path.Combine(directory, name));
        }

        _files.SyncDirectory(directory);
    }

    private void Complete(string directory, string reason)
    {
        if (!_isComplete)
        {
            // Store the start position, so that tools can read whatever part of the archive is intact.
            LogEnd.Start.Replace(_files, _logPath);
            _files.SyncDirectory(directory);
            Write(ReasonPath, file => file.WriteAt(0, Encoding.UTF8.GetBytes(reason + "\n")));
        }
    }

    private void Copy(string from, string to)
    {
        using IBlockFile original = _files.Open(from, writable: false);
        Write(to, copy =>
        {
            byte[] chunk = new byte[ChunkBytes];
            for (long offset = 0; offset < original.Length; offset += ChunkBytes)
            {
                copy.WriteAt(offset, chunk.AsSpan(0, original.ReadAt(offset, chunk)));
            }
        });
    }

    private void Write(string path, Action<IBlockFile> write)
    {
        using (IBlockFile file = _files.Create(path + FileNames.UnfinishedSuffix))
        {
            write(file);
            file.Flush();
        }

        _files.Rename(path + FileNames.UnfinishedSuffix, path);
        _files.SyncDirectory(Path);
    }
}
