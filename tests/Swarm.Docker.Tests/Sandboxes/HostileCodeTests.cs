// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Docker.DotNet;
using Swarm.Client;
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;
using static Swarm.Docker.Tests.Sandboxes.SandboxLab;

namespace Swarm.Docker.Tests.Sandboxes;

/// <summary>Attacks that need a particular kernel or engine, or that take too long for every run of the <see cref="HostileCorpus"/>.</summary>
public sealed class HostileCodeTests
{
    [Fact]
    [Needs("linux.uml", "gcc")]
    public Task CgroupV2_EnforcesLimits_EvenOnSocketBuffers() =>
        CgroupV2.RunAsync(static async lab =>
            await new HostileCorpus(lab, (await lab.StartApplicationAsync()).Client).RunOnCgroupV2Async()
        );

    [Fact]
    public Task GeneratedTrees_AreDownloadedAsTheModelPredicts() =>
        RunAsync(static async lab =>
        {
            SwarmClient swarm = (await lab.StartApplicationAsync()).Client;
            await using TemporarySandbox box = await swarm.Sandboxes.CreateAsync(Sandbox.Image(Image).User("1000").Directory("/work"));
            for (int seed = 2; seed <= 20; seed++)
            {
                await new GeneratedTree(seed).CheckDownloadAsync(box, lab.PathOf($"download-{seed}"));
            }
        });

    [Fact]
    [Needs("gcc")]
    public Task Timeout_NextToAHugeEnvironment_DoesNotInflateTheApplication() =>
        RunAsync(static async lab =>
        {
            ApplicationProcess app = lab.Add(new ApplicationProcess(lab, "app", await lab.StartEngineAsync()));
            await app.StartAsync();

            long growth = await new HostileCorpus(lab, app.Client).MeasureWideEnvironmentAsync(() =>
            {
                using var process = Process.GetProcessById(app.Pid);
                return process.PeakWorkingSet64;
            });

            Assert.True(growth < 64 << 20, $"The application's peak memory grew by {growth} bytes.");
        });

    [Fact]
    [Needs("gcc")]
    public Task BlockedGuest_EndsItsContainer_WithOrWithoutItsNode() =>
        RunAsync(static async lab =>
        {
            EmbeddedApplication present = await lab.StartApplicationAsync();
            EmbeddedApplication away = await lab.StartApplicationAsync(present.Engine);
            await new HostileCorpus(lab, away.Client).BlockGuestAsync("abandoned");
            await away.StopAsync();

            SandboxCommand command = await new HostileCorpus(lab, present.Client).BlockGuestAsync("watched");

            Sandbox box = (await present.Client.Sandboxes.FindAsync("watched"))!;
            RunResult later;
            do
            {
                later = await box.ExecAsync(["true"]);
            } while (later.IsSuccess);

            later.Expect(static r => r.Outcome == RunOutcome.Canceled);
            (await command.WaitAsync()).Expect(static r => r.Outcome == RunOutcome.Canceled);
            using DockerClient docker = new DockerClientBuilder().WithEndpoint(present.Engine.Endpoint).Build();
            await Eventually.TrueAsync("both have exited", async () => (await docker.Containers.ListContainersAsync(new())).Count == 0);
        });

    // The engine mounts these files from its own disk, outside the quota.
    [Fact]
    [Needs("mkfs.btrfs")]
    public Task HostnameFile_OnAnEngineWithQuotas_IsReadOnlyOrLeadsToEviction() =>
        RunAsync(static async lab =>
        {
            SwarmClient swarm = (await lab.StartApplicationAsync(await lab.StartEngineAsync(new() { StorageDriver = "btrfs" }))).Client;
            const string script = "for f in hostname hosts resolv.conf; do head -c 2000000 /dev/zero >>/etc/$f && echo $f; done; exit 0";
            ContainerRunBuilder run = RunBuilder
                .Image(PrivateEngine.Image)
                .Command("sh", "-c", script)
                .Container(static c => c.DiskLimit("16m"));

            (await swarm.RunAsync(run)).ExpectExit(0);
            (await swarm.RunAsync(run.Trusted().InMemory("/work"))).ExpectExit(0);
            RunResult evicted = await swarm.RunAsync(
                run.AllowPackageManagers().Command("sh", "-c", "head -c 2000000 /dev/zero >>/etc/hostname && exec sleep 999")
            );

            evicted.Expect(static r => r.Outcome == RunOutcome.Canceled && r.Message.Contains("/etc/hostname", StringComparison.Ordinal));
        });
}
