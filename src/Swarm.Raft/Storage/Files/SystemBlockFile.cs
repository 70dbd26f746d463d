// SPDX-License-Identifier: Apache-2.0
using Microsoft.Win32.SafeHandles;
using Swarm.Unix.Internal;

namespace Swarm.Raft.Storage;

/// <summary>An operating system file, accessed with positional I/O.</summary>
internal sealed class SystemBlockFile(string path, FileStream stream) : IBlockFile
{
    private readonly SafeFileHandle _handle = stream.SafeFileHandle;

    public string Path { get; } = path;

    public long Length
    {
        get
        {
            try
            {
                return RandomAccess.GetLength(_handle);
            }
            catch (Exception e) when (DiskErrors.IsDiskError(e))
            {
                throw DiskErrors.From(e, DiskOperation.Read, Path);
            }
        }
    }

    public int ReadAt(long offset, Span<byte> into)
    {
        int read = 0;
        try
        {
            while (read < into.Length)
            {
                int more = RandomAccess.Read(_handle, into[read..], offset + read);
                if (more == 0)
                {
                    break;
                }

                read += more;
            }
        }
        catch (Exception e) when (DiskErrors.IsDiskError(e))
        {
            throw DiskErrors.From(e, DiskOperation.Read, Path, offset + read);
        }

        return read;
    }

    public void WriteAt(long offset, ReadOnlySpan<byte> data)
    {
        try
        {
            RandomAccess.Write(_handle, data, offset);
        }
        catch (Exception e) when (DiskErrors.IsDiskError(e))
        {
            throw DiskErrors.From(e, DiskOperation.Write, Path, offset);
        }
    }

    public void Flush()
    {
        // FlushToDisk ignores EROFS, EINVAL and ENOTSUP from fsync, but ext4 returns EROFS after aborting on an I/O error, which means that
        // cached data has been lost.
        if (OperatingSystem.IsLinux())
        {
            if (LibC.SyncData(_handle) < 0)
            {
                throw DiskErrors.FromLast(DiskOperation.Flush, Path);
            }

            return;
        }

        try
        {
            RandomAccess.FlushToDisk(_handle);
        }
        catch (Exception e) when (DiskErrors.IsDiskError(e))
        {
            throw DiskErrors.From(e, DiskOperation.Flush, Path);
        }
    }

    public void SetLength(long length)
    {
        try
        {
            RandomAccess.SetLength(_handle, length);
        }
        catch (Exception e) when (DiskErrors.IsDiskError(e))
        {
            throw DiskErrors.From(e, DiskOperation.SetLength, Path, length);
        }
    }

    public void Dispose() => stream.Dispose();
}
