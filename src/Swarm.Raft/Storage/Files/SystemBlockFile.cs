// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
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

/// <summary>Converts the exceptions of .NET's file methods to <see cref="LogIOException"/>.</summary>
internal static class DiskErrors
{
    private const int NoSuchFile = 2;
    private const int AccessDenied = 13;
    private const int FileTooLarge = 27;
    private const int MaxErrorNumber = 4095;

    /// <summary>
    /// Returns whether an exception is an error of a file method. .NET reports a file that is too large as an argument out of range.
    /// </summary>
    internal static bool IsDisk(Exception e) =>
        e is (IOException and not LogIOException) or UnauthorizedAccessException or ArgumentOutOfRangeException or NotSupportedException;

    internal static LogIOException From(Exception e, DiskOperation operation, string path, long offset = 0)
    {
        int number = e switch
        {
            FileNotFoundException or DirectoryNotFoundException => NoSuchFile,
            ArgumentOutOfRangeException => FileTooLarge,
            UnauthorizedAccessException => e.InnerException is IOException inner ? Number(inner) : AccessDenied,
            _ => Number(e),
        };
        string reason = number != 0 && !OperatingSystem.IsWindows() ? Marshal.GetPInvokeErrorMessage(number) : e.Message;
        return new LogIOException(operation, path, offset, reason, number, e);
    }

    internal static LogIOException FromLast(DiskOperation operation, string path)
    {
        int number = Marshal.GetLastPInvokeError();
        return new LogIOException(operation, path, 0, Marshal.GetPInvokeErrorMessage(number), number);
    }

    // On Unix, HResult contains errno. On Windows, it contains an HRESULT, which is negative.
    private static int Number(Exception e) => e.HResult is > 0 and <= MaxErrorNumber ? e.HResult : 0;
}
