// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>
/// The disk failed. After a failed write or flush, the log rejects all further calls, because the content of the disk is unknown. A second
/// flush that succeeds proves nothing. The member must stop and acknowledge nothing more. Remove the cause, then start the member again.
/// </summary>
public sealed class LogIOException : IOException
{
    private const int NoSuchFile = 2;
    private const int NoSpace = 28;
    private const int QuotaExceeded = 122;

    /// <summary>Creates the exception.</summary>
    /// <param name="operation">The operation that failed.</param>
    /// <param name="file">The file or directory.</param>
    /// <param name="offset">The position in the file, in bytes; 0 if the operation has no position.</param>
    /// <param name="reason">The error message of the system.</param>
    /// <param name="errorNumber">The error number of the system (errno); 0 if it is unknown.</param>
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

    /// <summary>Gets the position in the file, in bytes; 0 if the operation has no position.</summary>
    public long Offset { get; }

    /// <summary>Gets the error message of the system, for example "No space left on device".</summary>
    public string Reason { get; }

    /// <summary>Gets the error number of the system (errno), for example 28 for ENOSPC and 5 for EIO; 0 if it is unknown.</summary>
    public int ErrorNumber { get; }

    /// <summary>Gets whether the disk or a quota is full. Free some space before you start the member again.</summary>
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
            DiskOperation.Flush => "cannot make durable (fsync)",
            DiskOperation.SetLength => "cannot change the length of",
            DiskOperation.Rename => "cannot rename",
            DiskOperation.Delete => "cannot delete",
            DiskOperation.List => "cannot list",
            DiskOperation.SyncDirectory => "cannot make durable (fsync) the directory",
            DiskOperation.Lock => "cannot lock",
            _ => "cannot encrypt for",
        };

    private static string FormatOffset(DiskOperation operation, long offset) =>
        operation is DiskOperation.Read or DiskOperation.Write or DiskOperation.Encrypt ? $" at offset {offset}" : "";
}
