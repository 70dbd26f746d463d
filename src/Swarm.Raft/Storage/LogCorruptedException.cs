// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>
/// The disk does not contain the data that was written: a durable record is damaged, or a file is missing. The member must not start with
/// this data, because it could have lost a vote or an acknowledged entry.
/// </summary>
public sealed class LogCorruptedException : IOException
{
    /// <summary>The default remedy.</summary>
    internal const string RestoreOrRejoin =
        "Do not change the files. If the other members are a healthy majority, remove this member from the group, delete its directory, "
        + "and add it again. No data is lost then. Otherwise restore a backup into a new group.";

    /// <summary>Creates the exception.</summary>
    /// <param name="file">The file.</param>
    /// <param name="offset">The position in the file, in bytes.</param>
    /// <param name="finding">The damage at this position.</param>
    /// <param name="remedy">What the operator must do. Null: the default text.</param>
    /// <param name="innerException">The cause.</param>
    public LogCorruptedException(string file, long offset, string finding, string? remedy = null, Exception? innerException = null)
        : base($"{file} is damaged at offset {offset}: {finding}. {remedy ?? RestoreOrRejoin}", innerException)
    {
        File = file;
        Offset = offset;
        Finding = finding;
        Remedy = remedy ?? RestoreOrRejoin;
        CanRepair = remedy is null;
    }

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
    public bool CanRepair { get; }

    /// <summary>Gets the text that says what the operator must do.</summary>
    internal string Remedy { get; }
}
