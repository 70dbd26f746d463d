// SPDX-License-Identifier: Apache-2.0
using Swarm.Scheduler;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Options for backup and restore.</summary>
internal sealed class BackupOptions
{
    /// <summary>The approximate maximum size of a backup part, in bytes. Larger objects get a part to themselves.</summary>
    /// <value>From 1 KiB to 2 MiB. The default is 256 KiB.</value>
    public int MaxPartBytes { get; set; } = 256 * 1024;

    /// <summary>
    /// The maximum total size of the objects to restore, in bytes. The manager loads the entire backup into memory before writing.
    /// </summary>
    /// <value>At least 1 KiB. Unlimited by default; <see cref="BackupFeature"/> sets it based on the manager's memory.</value>
    public long MaxRestoreBytes { get; set; } = long.MaxValue;

    /// <summary>
    /// The maximum log entry size in bytes, matching <see cref="StoreWriterOptions.MaxEntryBytes"/>. A restore is a single transaction only
    /// if the backup fits in one entry.
    /// </summary>
    /// <value>From 1 KiB to 1.5 MiB. The default is 1 MiB.</value>
    public int MaxEntryBytes { get; set; } = 1024 * 1024;

    /// <summary>The scheduler's options, which decide where restored volumes can go.</summary>
    public PlacementOptions Placement { get; set; } = new();

    /// <summary>The admission rules for restored services. Defaults to the rules of the default features.</summary>
    public ServiceAdmission Admission { get; set; } = new(SwarmManager.DefaultFeatures, new ManagerStatusList());

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">A value is out of range.</exception>
    public void Validate()
    {
        OptionCheck.Range(MaxPartBytes, 1024, 2 * 1024 * 1024, nameof(MaxPartBytes));
        OptionCheck.Range(MaxRestoreBytes, 1024, long.MaxValue, nameof(MaxRestoreBytes));
        OptionCheck.Range(MaxEntryBytes, 1024, 3 * 512 * 1024, nameof(MaxEntryBytes));
    }
}
