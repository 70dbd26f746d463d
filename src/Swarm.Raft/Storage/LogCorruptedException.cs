// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>
/// The exception thrown when a durable record is corrupt or a file is missing. The member must not start from this data, because it may
/// have lost a vote or an acknowledged entry.
/// </summary>
public sealed class LogCorruptedException : IOException
{
    private const string RestoreOrRejoin =
        "Do not modify the files. If the other members form a healthy quorum, remove this member from the group, delete its directory, "
        + "and add it again; no data will be lost. Otherwise, restore a backup into a new group.";

    /// <summary>Initializes a new instance for <see cref="LogProblem.Corrupt"/>.</summary>
    /// <param name="offset">The byte offset in the file.</param>
    /// <param name="detail">A description of the corruption.</param>
    public LogCorruptedException(string file, long offset, string detail, Exception? innerException = null)
        : this(file, offset, detail, LogProblem.Corrupt, RestoreOrRejoin, innerException) { }

    /// <summary>Initializes a new instance with the given problem and remedy.</summary>
    /// <param name="offset">The byte offset in the file.</param>
    /// <param name="detail">A description of the problem.</param>
    /// <param name="problem">The kind of problem.</param>
    /// <param name="remedy">What the operator must do.</param>
    public LogCorruptedException(
        string file,
        long offset,
        string detail,
        LogProblem problem,
        string remedy,
        Exception? innerException = null
    )
        : base(
            problem == LogProblem.OtherMember ? $"{file}: {detail}. {remedy}" : $"{file} is corrupt at offset {offset}: {detail}. {remedy}",
            innerException
        )
    {
        File = file;
        Offset = offset;
        Detail = detail;
        Problem = problem;
    }

    /// <summary>Gets the kind of problem.</summary>
    public LogProblem Problem { get; }

    /// <summary>Gets the path of the affected file.</summary>
    public string File { get; }

    /// <summary>Gets the byte offset of the problem in the file.</summary>
    public long Offset { get; }

    /// <summary>Gets a description of the problem.</summary>
    public string Detail { get; }

    /// <summary>
    /// Gets whether <see cref="RaftDisk.BeginRepair"/> can fix the problem. It cannot if the files are intact but belong to another member
    /// or a newer version.
    /// </summary>
    public bool CanRepair => Problem == LogProblem.Corrupt;
}
