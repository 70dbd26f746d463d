// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>Creates and restores backups.</summary>
internal sealed class BackupFeature : BuiltInFeature
{
    public override IReadOnlyList<string> Capabilities => [BackupService.Feature];

    public override void AddTo(BuiltInContext manager)
    {
        var options = new BackupOptions
        {
            MaxEntryBytes = manager.Options.Store.MaxEntryBytes,
            MaxRestoreBytes = MemoryBudget.Of(manager.Mailboxes).MaxRestoreBytes,
            Admission = manager.Admission,
            Placement = manager.Placement,
        };
        string program = $"Swarm.Manager {SwarmManager.Version}";
        var service = new BackupService(
            manager.Writer,
            manager.Time,
            program,
            manager.Group.ReadAsync,
            options,
            manager.CreateLogger<BackupService>()
        );
        manager.LeaderServices.Add("swarm.ext.v1.Backup", () => Api.Ext.Backup.BindService(service));
    }
}
