// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;

namespace Swarm.Raft.Storage;

/// <summary>Converts .NET file I/O exceptions to <see cref="LogIOException"/>.</summary>
internal static class DiskErrors
{
    private const int NoSuchFile = 2;
    private const int AccessDenied = 13;
    private const int FileTooLarge = 27;
    private const int MaxErrorNumber = 4095;

    /// <summary>
    /// Returns whether an exception represents a file I/O error. .NET reports "file too large" as <c>ArgumentOutOfRangeException</c>.
    /// </summary>
    internal static bool IsDiskError(Exception e) =>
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
