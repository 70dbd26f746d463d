// SPDX-License-Identifier: Apache-2.0
using Microsoft.Win32.SafeHandles;
using Swarm.Unix.Internal;

namespace Swarm.Raft.Storage;

/// <summary>A file of the operating system. It is read and written at offsets, without the position of the stream.</summary>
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
            catch (Exception e) when (DiskErrors.IsDisk(e))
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
        catch (Exception e) when (DiskErrors.IsDisk(e))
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
        catch (Exception e) when (DiskErrors.IsDisk(e))
        {
            throw DiskErrors.From(e, DiskOperation.Write, Path, offset);
        }
    }

    public void Flush()
    {
        // FlushToDisk ignores the errors EROFS, EINVAL and ENOTSUP of fsync. But ext4 returns EROFS after it has stopped because of an I/O
        // error. Then the data in its cache is lost.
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
        catch (Exception e) when (DiskErrors.IsDisk(e))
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
        catch (Exception e) when (DiskErrors.IsDisk(e))
        {
            throw DiskErrors.From(e, DiskOperation.SetLength, Path, length);
        }
    }

    public void Dispose() => stream.Dispose();
}
