// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>
/// The disk does not contain the data that was written: a durable record is damaged, or a file is missing. The member must not start with
/// this data, because it could have lost a vote or an acknowledged entry.
/// </summary>
public sealed class LogCorruptedException : IOException
{
    private const string RestoreOrRejoin =
        "Do not change the files. If the other members are a healthy majority, remove this member from the group, delete its directory, "
        + "and add it again. No data is lost then. Otherwise restore a backup into a new group.";

    /// <summary>Creates the exception for <see cref="LogProblem.Damaged"/>.</summary>
    /// <param name="offset">The position in the file, in bytes.</param>
    /// <param name="finding">The damage at this position.</param>
    public LogCorruptedException(string file, long offset, string finding, Exception? innerException = null)
        : this(file, offset, finding, LogProblem.Damaged, RestoreOrRejoin, innerException) { }

    /// <summary>Creates the exception for any problem.</summary>
    /// <param name="offset">The position in the file, in bytes.</param>
    /// <param name="finding">What is wrong at this position.</param>
    /// <param name="problem">The kind of problem.</param>
    /// <param name="remedy">What the operator must do.</param>
    public LogCorruptedException(
        string file,
        long offset,
        string finding,
        LogProblem problem,
        string remedy,
        Exception? innerException = null
    )
        : base($"{file} is damaged at offset {offset}: {finding}. {remedy}", innerException)
    {
        File = file;
        Offset = offset;
        Finding = finding;
        Problem = problem;
    }

    /// <summary>Gets the kind of problem.</summary>
    public LogProblem Problem { get; }

    /// <summary>Gets the file.</summary>
    public string File { get; }

    /// <summary>Gets the position in the file, in bytes.</summary>
    public long Offset { get; }

    /// <summary>Gets the damage at this position.</summary>
    public string Finding { get; }

    /// <summary>
    /// Gets whether <see cref="RaftDisk.BeginRepair"/> is the cure. False if the files are intact, but belong to another member or to a
    /// newer version.
    /// </summary>
    public bool CanRepair => Problem == LogProblem.Damaged;
}
