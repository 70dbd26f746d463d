// SPDX-License-Identifier: Apache-2.0
#if !BASELINE_efafaf4db
namespace Swarm.Upgrade.Host;

/// <summary>Writes, describes and uses snapshots of the workspace "alice" and its volume, and the files that contain them.</summary>
internal sealed class StoredSnapshots(SwarmClient swarm, Journal journal)
{
    private string Export => Path.Combine(journal.Folder, "alice.snapshot");

    private string Backup => Path.Combine(journal.Folder, "data.backup");

    // Each call also leaves the record of a finished operation.
    public async Task WriteAsync()
    {
        DataSnapshot snapshot = await (await swarm.Sandboxes.FindAsync("alice"))!.SnapshotAsync("files");
        await swarm.Volumes.SnapshotAsync("home-alice", "home");
        await using (FileStream file = File.Create(Export))
        {
            await swarm.Snapshots.ExportAsync(snapshot.Id, file);
        }

        await swarm.Backups.SaveAsync(Backup, new() { Key = StoredData.Key, WithData = true });
    }

    public async Task<IEnumerable<string>> DescribeAsync() =>
        [
            .. from s in await swarm.Snapshots.ListAsync()
            where s.Name is not null
            select $"local snapshot {s.Name} {s.Id} {s.SandboxId} {s.Volume} {s.Image} {s.CreatedAt:O} {s.Size}",
            .. await swarm.Sandboxes.ListAsync().Select(static s => $"local protection {s.Id} {s.Protection.Level}").ToListAsync(),
        ];

    /// <summary>Returns what each snapshot contains, or an empty string if none was written.</summary>
    public async Task<string> UseAsync()
    {
        if (!File.Exists(Export))
        {
            return "";
        }

        IReadOnlyList<DataSnapshot> stored = await swarm.Snapshots.ListAsync();
        await using FileStream file = File.OpenRead(Export);
        await swarm.Volumes.RestoreAsync("restored", stored.Single(static s => s.Name == "home"));
        RunResult volume = await swarm.RunAsync(
            RunBuilder.Image(StoredData.Image).Command("cat", "/home/notes").Container(static c => c.Volume("restored", "/home"))
        );
        return $"stored: {await ReadForkAsync(stored.Single(static s => s.Name == "files"))}"
            + $"imported: {await ReadForkAsync(await swarm.Snapshots.ImportAsync(file))}"
            + $"volume: {volume.StandardOutput}backed up: {(await BackupFile.CheckAsync(Backup, StoredData.Key)).Data.Count}";
    }

    private async Task<string> ReadForkAsync(DataSnapshot snapshot)
    {
        await using TemporarySandbox fork = await swarm.Sandboxes.CreateAsync(Sandbox.FromSnapshot(snapshot));
        return await fork.Files.ReadTextAsync("/work/notes");
    }
}
#endif
