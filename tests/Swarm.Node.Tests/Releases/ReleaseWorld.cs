// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Hosting.Tests.Sandboxes;
using Swarm.Jobs;
using Swarm.Runtime;
using Swarm.Testing;

namespace Swarm.Hosting.Tests.Releases;

/// <summary>Two managers and a worker, whose disks can be stored at any moment, as if all three had crashed.</summary>
internal class ReleaseWorld(ulong seed) : SandboxWorld(seed, keepsLogs: true, managers: 2)
{
    /// <summary>An image that no registry has, so that snapshots keep a copy.</summary>
    public const string LocalImage = "localhost/own";

    public const string Table = "/data/table";

    public static ServiceBuilder Database { get; } =
        ServiceBuilder.Replicated("db").Container(static c => c.Image("box").Volume("rows", "/data"));

    public static ContainerSandboxBuilder Workspace { get; } =
        Sandbox.Image(LocalImage).SuspendWhenIdle(TimeSpan.FromHours(1)).Container(static c => c.Volume("home", "/home"));

    public ConcurrentQueue<Invoice> Invoices { get; } = [];

    public SwarmClient Client => Machines[0].Node.Client;

    public IEnumerable<FakeProcess> Databases => Started.Where(static p => p.Exit is null && p.Container.Definition.ServiceId.Length > 0);

    public static void AddApplication(ISwarmBuilder node, ConcurrentQueue<Invoice> invoices)
    {
        node.UseFakeImage(LocalImage, static process => process.RunUntilKilledAsync());
        node.Services.AddSingleton(invoices);
        node.AddJob<Invoice, InvoiceHandler>("invoice");
    }

    public void StartNew()
    {
        foreach (SandboxMachine machine in Machines)
        {
            NodeRole role = machine == Worker ? NodeRole.Worker : NodeRole.Manager;
            Start(machine, machine == Machines[0] ? null : Join(Machines[0].Node, Machines[0].Endpoint, role));
            Await(machine.Started);
        }

        RunFor(2);
    }

    public FakeProcess WaitForDatabase()
    {
        Until(() =>
            Databases.Any(p =>
                State.Get<ClusterTask>(p.Container.Definition.Id) is { DesiredState: TaskState.Running, Status.State: TaskState.Running }
            )
        );
        return Assert.Single(Databases);
    }

    /// <summary>Stores each machine's Raft log, certificates, layers and volumes, but no containers.</summary>
    public void Store(ReleaseFiles files, string folder)
    {
        files.WriteText($"{folder}/time", $"{Loop.Now:O}");
        foreach (SandboxMachine machine in Machines)
        {
            string root = $"{folder}/{machine.Name}";
            MachineDirectory directory = machine.Directory;
            foreach (string parent in (string[])[MachineDirectory.Path, $"{MachineDirectory.Path}/raft"])
            {
                foreach (string name in directory.Disk.List(parent))
                {
                    files[$"{root}/disk{parent}/{name}"] = directory.Disk.ReadAll($"{parent}/{name}");
                }
            }

            Rpc.NodeCredentials credentials = directory.Identity.Load(null)!;
            files[$"{root}/node.crt"] = credentials.Pair.CertificatePem.ToByteArray();
            files[$"{root}/node.key"] = credentials.Pair.KeyPem.ToByteArray();
            files[$"{root}/root.crt"] = credentials.RootPem.ToByteArray();
            files.WriteText($"{root}/managers", string.Join('\n', directory.Identity.LoadManagers()));
#if !BASELINE_efafaf4db
            foreach ((string name, long length) in machine.Layers.List())
            {
                machine.Layers.Read(name, 0, files[$"{root}/layers/{name}"] = new byte[length]);
            }

            foreach ((string name, string identity) in machine.Engine.Volumes.Identities)
            {
                files[$"{root}/identities/{name}"] = Encoding.UTF8.GetBytes(identity);
                foreach ((string path, byte[] content) in machine.Engine.Volumes.Find(name)!.Files.Contents)
                {
                    files[$"{root}/volumes/{name}{path}"] = content;
                }
            }
#endif
        }
    }

    protected override void Configure(ISwarmBuilder node, SandboxMachine machine)
    {
        base.Configure(node, machine);
        AddApplication(node, Invoices);
    }
}

internal sealed record Invoice(string Customer, decimal Amount);

internal sealed class InvoiceHandler(ConcurrentQueue<Invoice> invoices) : IJobHandler<Invoice>
{
    public Task HandleAsync(Invoice job, JobAttempt attempt, CancellationToken cancellationToken)
    {
        invoices.Enqueue(job);
        return Task.CompletedTask;
    }
}
