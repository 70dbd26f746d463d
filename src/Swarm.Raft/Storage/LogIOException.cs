// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>
/// The exception thrown when a disk operation fails. After a failed write or flush, the log rejects all further calls, because even a
/// successful retry would not prove what is on disk. The member must stop without acknowledging anything further. Fix the cause, then
/// restart it.
/// </summary>
public sealed class LogIOException : IOException
{
    private const int NoSuchFile = 2;
    private const int NoSpace = 28;
    private const int QuotaExceeded = 122;

    /// <summary>Initializes the exception for a failed operation.</summary>
    /// <param name="operation">The operation that failed.</param>
    /// <param name="file">The file or directory.</param>
    /// <param name="offset">The byte offset in the file, or 0 if not applicable.</param>
    /// <param name="reason">The system error message.</param>
    /// <param name="errorNumber">The system error number (errno), or 0 if unknown.</param>
    public LogIOException(
        DiskOperation operation,
        string file,
        long offset,
        string reason,
        int errorNumber = 0,
        Exception? innerException = null
    )
        : base($"{Describe(operation)} {file}{FormatOffset(operation, offset)}: {reason}", innerException)
    {
        Operation = operation;
        File = file;
        Offset = offset;
        Reason = reason;
        ErrorNumber = errorNumber;
    }

    /// <summary>Gets the operation that failed.</summary>
    public DiskOperation Operation { get; }

    /// <summary>Gets the file or directory.</summary>
    public string File { get; }

    /// <summary>Gets the byte offset in the file, or 0 if not applicable.</summary>
    public long Offset { get; }

    /// <summary>Gets the system error message, such as "No space left on device".</summary>
    public string Reason { get; }

    /// <summary>Gets the system error number (errno), such as 28 for ENOSPC or 5 for EIO, or 0 if unknown.</summary>
    public int ErrorNumber { get; }

    /// <summary>Gets whether the disk is full or a quota was exceeded. Free up space before restarting the member.</summary>
    public bool IsDiskFull => ErrorNumber is NoSpace or QuotaExceeded;

    /// <summary>Gets whether the file does not exist.</summary>
    internal bool IsMissing => ErrorNumber == NoSuchFile;

    private static string Describe(DiskOperation operation) =>
        operation switch
        {
            DiskOperation.Open => "cannot open",
            DiskOperation.Create => "cannot create",
            DiskOperation.Read => "cannot read",
            DiskOperation.Write => "cannot write",
            DiskOperation.Flush => "cannot fsync",
            DiskOperation.SetLength => "cannot resize",
            DiskOperation.Rename => "cannot rename",
            DiskOperation.Delete => "cannot delete",
            DiskOperation.List => "cannot list",
            DiskOperation.SyncDirectory => "cannot fsync directory",
            DiskOperation.Lock => "cannot lock",
            _ => "cannot encrypt data for",
        };

    private static string FormatOffset(DiskOperation operation, long offset) =>
        operation is DiskOperation.Read or DiskOperation.Write or DiskOperation.Encrypt ? $" at offset {offset}" : "";
}
