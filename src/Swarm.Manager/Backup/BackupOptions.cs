// SPDX-License-Identifier: Apache-2.0
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Options for backup and restore.</summary>
internal sealed class BackupOptions
{
    /// <summary>The approximate maximum size of one part of a backup in bytes. A larger object gets its own part.</summary>
    /// <value>From 1 KiB to 2 MiB. Default: 256 KiB.</value>
    public int MaxPartBytes { get; set; } = 256 * 1024;

    /// <summary>
    /// The maximum size of a backup to restore, in bytes of its objects. The manager loads the complete backup into memory before it
    /// writes.
    /// </summary>
    /// <value>At least 1 KiB. Default: no limit. <see cref="BackupFeature"/> derives it from the memory of the manager.</value>
    public long MaxRestoreBytes { get; set; } = long.MaxValue;

    /// <summary>
    /// The maximum size of one log entry in bytes, as in <see cref="StoreWriterOptions.MaxEntryBytes"/>. A backup that fits into one entry
    /// is restored in one transaction. A larger backup needs several.
    /// </summary>
    /// <value>From 1 KiB to 1.5 MiB. Default: 1 MiB.</value>
    public int MaxEntryBytes { get; set; } = 1024 * 1024;

    /// <summary>The rules for restored services. Default: those of all features.</summary>
    public ServiceAdmission Admission { get; set; } = new(SwarmManager.DefaultFeatures, new ManagerStatusList());

    /// <summary>Checks the values.</summary>
    /// <exception cref="ArgumentException">A value is out of range.</exception>
    public void Validate()
    {
        OptionCheck.Range(MaxPartBytes, 1024, 2 * 1024 * 1024, nameof(MaxPartBytes));
        OptionCheck.Range(MaxRestoreBytes, 1024, long.MaxValue, nameof(MaxRestoreBytes));
        OptionCheck.Range(MaxEntryBytes, 1024, 3 * 512 * 1024, nameof(MaxEntryBytes));
    }
}
