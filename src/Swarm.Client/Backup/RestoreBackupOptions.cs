// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>Options for restoring a backup.</summary>
public sealed class RestoreBackupOptions
{
    /// <summary>
    /// Gets or sets whether to allow restoring into a cluster that already has services. Missing objects are added, and the cluster keeps
    /// its settings.
    /// </summary>
    /// <value>The default is false, which rejects such a restore.</value>
    public bool Merge { get; set; }

    /// <summary>Gets or sets the decryption key.</summary>
    /// <value>The default is null, for an unencrypted file.</value>
    public BackupKey? Key { get; set; }

    /// <summary>Gets or sets whether to go on if no node can take some of the backup's volumes or workspaces.</summary>
    /// <value>The default is false, which rejects the restore before it changes anything.</value>
    public bool AllowPartial { get; set; }

    /// <summary>Gets or sets the receiver of reports about the backup's volumes and workspaces.</summary>
    public IProgress<BackupProgress>? Progress { get; set; }
}
