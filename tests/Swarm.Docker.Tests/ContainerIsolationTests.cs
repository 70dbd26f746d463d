// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Runtime;
using Swarm.Runtime.Docker;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests;

/// <summary>Checks each setting from inside a real container, with a control that lacks it.</summary>
public sealed class ContainerIsolationTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Settings_TakeEffect_DespiteTheSandboxDefaults()
    {
        await using PrivateEngine engine = await PrivateEngine.StartAsync(new() { HasRuntimes = true, StorageDriver = "btrfs" }, Cancel);
        await using var executor = new DockerExecutor(
            new DockerExecutorOptions
            {
                Endpoint = engine.Endpoint,
                AllowedRuntimes = { "runsc" },
                AllowedDevices = { "/dev/zero" },
                AllowPrivileged = true,
            }
        );
        await executor.ConfigureAsync(new Node { Id = EngineUnderTest.NodeId }, Cancel);
        int count = 0;

        await CheckAsync("busybox dmesg | busybox grep 'Starting gVisor'", static c => c.Runtime("runsc"));
        await CheckAsync("busybox mkdir /m && busybox mount -t tmpfs x /m", static c => c.Privileged());
        await CheckAsync("echo >/f && busybox chown 5 /f", static c => c.AddCapability("CAP_CHOWN"));
        await CheckAsync("busybox head -c1 /dev/shared", static c => c.Device("/dev/zero:/dev/shared:r"));
        await CheckAsync("echo >/small && ! busybox dd if=/dev/zero of=/f bs=1M count=64", static c => c.DiskLimit("32m"));

        async Task CheckAsync(string script, Action<ContainerBuilder> configure)
        {
            await RunAsync(script, configure);
            await Assert.ThrowsAsync<TaskExitException>(() => RunAsync(script, static _ => { }));
        }

        async Task RunAsync(string script, Action<ContainerBuilder> configure)
        {
            ClusterTask task = EngineUnderTest.TaskOf($"task{count++}", spec =>
                configure(new ContainerBuilder(spec).Command("sh", "-c", script).DropCapability("ALL").Security("no-new-privileges"))
            );
            await using ITaskController controller = executor.CreateController(task, ITaskDependencies.None);
            await controller.PrepareAsync(Cancel);
            await controller.StartAsync(Cancel);
            await controller.WaitAsync(Cancel);
        }
    }
}
