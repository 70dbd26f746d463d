// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Runtime;
using Swarm.Runtime.Docker;

namespace Swarm.Docker.Tests;

/// <summary>Uses a real engine as if it were Docker Desktop on Windows: through a named pipe, with no shared file system.</summary>
[Level(TestLevel.Smoke)]
public sealed class DesktopEngineTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Task_ThroughANamedPipe_GetsItsSecretsAndConfigs()
    {
        await using EngineUnderTest on = await EngineUnderTest.StartAsync();

        // On Linux, .NET implements a named pipe as a Unix socket at this path.
        string pipe = $"swarm-desktop-{Environment.ProcessId}";
        string link = Path.Combine(Path.GetTempPath(), "CoreFxPipe_" + pipe);
        File.CreateSymbolicLink(link, on.Engine.Endpoint.LocalPath);
        try
        {
            await using var executor = new DockerExecutor(new DockerExecutorOptions { Endpoint = new Uri($"npipe:////./pipe/{pipe}") });
            await executor.ConfigureAsync(new Node { Id = EngineUnderTest.NodeId }, Cancel);
            await RunAsync(on, executor, isReadOnly: false);
            await RunAsync(on, executor, isReadOnly: true);
        }
        finally
        {
            File.Delete(link);
        }
    }

    private static async Task RunAsync(EngineUnderTest on, DockerExecutor executor, bool isReadOnly)
    {
        const string Check = """
            set -ex
            test "$(cat /run/secrets/db/key)" = "very secret"
            test "$(stat -c '%u %g %a' /run/secrets/db/key)" = "7 8 400"
            test "$(cat /etc/app/new/conf)" = "a = 1"
            test "$(cat /bin/conf)" = "a = 1"
            """;
        ClusterTask task = EngineUnderTest.TaskOf("desktop", c =>
        {
            c.ReadOnly = isReadOnly;
            c.User = "7:8";
            c.Command.AddRange(["sh", "-c", Check.ReplaceLineEndings("\n")]);
            var key = new FileTarget
            {
                Name = "db/key",
                Uid = "7",
                Gid = "8",
                Mode = 0x100,
            };
            c.Secrets.Add(
                new SecretReference
                {
                    SecretId = "s",
                    SecretName = "s",
                    File = key,
                }
            );
            foreach (string target in new[] { "/etc/app/new/conf", "/bin/conf" })
            {
                c.Configs.Add(
                    new ConfigReference
                    {
                        ConfigId = "c",
                        ConfigName = "c",
                        File = new FileTarget { Name = target, Mode = 0x124 },
                    }
                );
            }

            if (isReadOnly)
            {
                c.Mounts.Add(new Api.Mount { Type = Api.Mount.Types.Type.Tmpfs, Target = "/run" });
            }
        });

        // The node restarts between the two steps.
        await using (ITaskController first = executor.CreateController(task, new Files()))
        {
            await first.PrepareAsync(Cancel);
        }

        await using ITaskController controller = executor.CreateController(task, new Files());
        await controller.StartAsync(Cancel);
        await controller.WaitAsync(Cancel);

        string container = Assert.Single(await on.ContainersAsync());
        var state = await on.InspectAsync(container);
        Assert.Equal(0, state.State!.ExitCode);
        Assert.DoesNotContain(state.Mounts!, static mount => mount.Type == "bind");
        using var export = new MemoryStream();
        await using (Stream exported = await on.Others.Containers.ExportContainerAsync(container, Cancel))
        {
            await exported.CopyToAsync(export, Cancel);
        }

        Assert.Equal(-1, export.ToArray().AsSpan().IndexOf("run/secrets/db/key"u8));
        await controller.RemoveAsync(Cancel);
        Assert.Empty((await on.Others.Volumes.ListAsync(Cancel)).Volumes ?? []);
    }

    private sealed class Files : ITaskDependencies
    {
        public Secret? GetSecret(string id) =>
            new()
            {
                Id = id,
                Spec = new SecretSpec { Data = ByteString.CopyFromUtf8("very secret") },
            };

        public Config? GetConfig(string id) =>
            new()
            {
                Id = id,
                Spec = new ConfigSpec { Data = ByteString.CopyFromUtf8("a = 1") },
            };
    }
}
