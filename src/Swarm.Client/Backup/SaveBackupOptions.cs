// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>Options for creating a backup.</summary>
public sealed class SaveBackupOptions
{
    /// <summary>Gets or sets whether to replace an existing file once the new backup is complete.</summary>
    /// <value>The default is false, which fails if the file exists.</value>
    public bool Overwrite { get; set; }

    /// <summary>
    /// Gets or sets whether <see cref="Overwrite"/> may also replace another cluster's backup, or one that <see cref="Key"/> cannot
    /// decrypt. Leaving this off stops a machine that lost and recreated its cluster from overwriting the only good backup.
    /// </summary>
    /// <value>The default is false.</value>
    public bool OverwriteOtherCluster { get; set; }

    /// <summary>Gets or sets the encryption key, which is required unless <see cref="Unencrypted"/> is set.</summary>
    /// <value>The default is null.</value>
    public BackupKey? Key { get; set; }

    /// <summary>Gets or sets whether to write the backup without a key, so that anyone who can read it can read all secrets.</summary>
    /// <value>The default is false.</value>
    public bool Unencrypted { get; set; }

    /// <summary>Gets or sets whether to include the files of local volumes and workspaces.</summary>
    /// <remarks>
    /// Each task is stopped while its volumes are read, and a running workspace is frozen. The backup fails if any of them can't be read.
    /// <para>
    /// A task starts again before its files are transferred, and a suspended workspace stays suspended. A workspace's local image is
    /// included. The files don't count toward <see cref="BackupSummary.RequiredMemory"/>.
    /// </para>
    /// </remarks>
    /// <value>The default is false. <see cref="BackupSummary.LeftOut"/> then names them.</value>
    public bool WithData { get; set; }

    /// <summary>Gets or sets the receiver of reports about those files.</summary>
    public IProgress<BackupProgress>? Progress { get; set; }
}
