// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Hosting.Tests.Sandboxes;
using Swarm.Runtime;
using Swarm.Testing;

namespace Swarm.Hosting.Tests.Snapshots;

/// <summary>A cluster that saves and restores backups. Clusters with different seeds share no IDs.</summary>
internal sealed class BackupWorld : SnapshotWorld
{
    /// <summary>An image that no registry has.</summary>
    public const string LocalImage = "localhost/own";

    private static readonly BackupKey Key = new("the key of these tests") { Rounds = 1 };

    public BackupWorld(ulong seed, int managers = 2, string prefix = "")
        : base(seed, keepsLogs: true, managers)
    {
        for (int i = 1; i < Machines.Count; i++)
        {
            Machines[i] = new SandboxMachine(prefix + Machines[i].Name, i + 1, Machines[i].Engine);
        }

        StartAll();
    }

    /// <summary>Gets or sets the machine whose client makes the calls.</summary>
    public SandboxMachine? Caller { get; set; }

    public Action<BackupProgress>? OnProgress { get; set; }

    /// <summary>Gets the contents of /data/table in each of a service's running tasks.</summary>
    public string[] Tables(string service, int count)
    {
        Until(() => Running(service).Count() == count);
        return [.. Running(service).Select(static p => System.Text.Encoding.UTF8.GetString(p.Files["/data/table"])).Order()];
    }

    /// <summary>Starts a service with a volume at /data, and writes the machine's name and the slot into each.</summary>
    public void StartWriters(ServiceBuilder service, string volume, int count)
    {
        ServiceSpec spec = service.Container(c => c.Image("box").Volume("escaped", "/data")).Build();
        spec.Task.Container.Mounts[0].Source = volume;
        Call(c => c.Services.CreateAsync(spec));
        Until(() => Running(spec.Annotations.Name).Count() == count);
        foreach (FakeProcess process in Running(spec.Annotations.Name))
        {
            string text = Machines.Single(m => m.Engine == process.Container.Engine).Name;
            process.Files["/data/table"] = System.Text.Encoding.UTF8.GetBytes($"{spec.Annotations.Name} {text}");
        }

        RunFor(2);
    }

    public IEnumerable<FakeProcess> Running(string service) =>
        Databases.Where(p =>
            p.Container.Definition.ServiceAnnotations.Name == service
            && State.Get<ClusterTask>(p.Container.Definition.Id) is { DesiredState: TaskState.Running, Status.State: TaskState.Running }
        );

    public Task<BackupSummary> BeginSave(string path, bool withData = true) =>
        Begin(
            c =>
                GetBackups(c)
                    .SaveAsync(
                        path,
                        new()
                        {
                            Key = Key,
                            WithData = withData,
                            Progress = new Reporter(this),
                        }
                    ),
            Caller
        );

    public BackupSummary Save(string path, bool withData = true) => Await(BeginSave(path, withData));

    public Task<RestoreSummary> BeginRestore(
        string path,
        RestoreBackupOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        options ??= new RestoreBackupOptions();
        options.Key = Key;
        options.Progress = new Reporter(this);
        return Begin(c => GetBackups(c).RestoreAsync(path, options, cancellationToken), Caller);
    }

    public RestoreSummary Restore(string path, RestoreBackupOptions? options = null) => Await(BeginRestore(path, options));

    /// <summary>Reads the manifests in a backup with data.</summary>
    public static async Task<List<Api.Ext.SnapshotManifest>> ReadManifestsAsync(string path)
    {
        using var file = new MemoryStream(await File.ReadAllBytesAsync(path));
        using var reader = new BackupFileReader(file, path, Key);
        var manifests = new List<Api.Ext.SnapshotManifest>();
        while (await reader.ReadAsync(CancellationToken.None) is not { End: not null })
        {
            Assert.True(reader.Head!.HasData);
        }

        while (file.Position < file.Length)
        {
            manifests.Add((await reader.ReadManifestAsync(CancellationToken.None))!);
            await reader.ReadLayersAsync(manifests[^1], CancellationToken.None).CountAsync();
        }

        return manifests;
    }

    /// <summary>Gets a client's backups, on files that finish their calls at once. A real one would use other threads.</summary>
    public static BackupOperations GetBackups(SwarmClient client)
    {
        client.Backups.CreateFile = static path => new BufferedFile(path);
        client.Backups.OpenFile = static path => new MemoryStream(File.ReadAllBytes(path));
        return client.Backups;
    }

    protected override void Configure(ISwarmBuilder node, SandboxMachine machine)
    {
        base.Configure(node, machine);
        node.UseFakeImage(LocalImage, process =>
        {
            Started.Add(process);
            return process.RunUntilKilledAsync();
        });
    }

    private sealed class BufferedFile(string path) : MemoryStream
    {
        public override void Flush() => File.WriteAllBytes(path, ToArray());
    }

    private sealed class Reporter(BackupWorld world) : IProgress<BackupProgress>
    {
        public void Report(BackupProgress value) => world.OnProgress?.Invoke(value);
    }
}
